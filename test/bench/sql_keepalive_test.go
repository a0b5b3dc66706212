package bench

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

// TestLongSQLConnection: a connection that has asked much is served by package keepalive, and every
// request on it is checked like the first.
func TestLongSQLConnection(t *testing.T) {
	t.Parallel()
	p := benchTrivet(t, "", 1)
	p.prepare(t)
	c, err := p.dial(p, p.addrs[0])
	if err != nil {
		t.Fatal(err)
	}
	defer c.close()
	insert, token := sqlLoads(1)[0].request(nil, 1), p.header
	refused := func(header, status string) {
		t.Helper()
		p.header = header
		if err := c.do(insert); err == nil || !strings.HasPrefix(err.Error(), status) {
			t.Errorf("got %v, want %s", err, status)
		}
	}
	for range 20 {
		if err := c.do(insert); err != nil {
			t.Fatal(err)
		}
	}
	if !c.(*httpClient).isTakenOver(t) {
		t.Error("the connection is still net/http's")
	}
	refused("", "401")
	refused(token+"Sec-Fetch-Site: same-site\r\n", "403")
	p.header = token
	last := sqlWork{sql: "SELECT max(id) FROM item", times: 1, reads: true,
		args: func(int) []any { return nil }}
	if err := c.do(last); err != nil || !strings.Contains(string(c.(*httpClient).answer), "20020") {
		t.Errorf("%s, %v", c.(*httpClient).answer, err)
	}
	p.leader.Command("", "database", "token", "remove", "admin@"+domain, "program")
	refused(token, "401")
}

// isTakenOver asks for an answer of 4 KB, which net/http would send in chunks.
func (c *httpClient) isTakenOver(t *testing.T) bool {
	fmt.Fprintf(c.conn, "GET /db/query?%s&q=SELECT+hex(zeroblob(2000)) HTTP/1.1\r\nHost: %s\r\n%s\r\n",
		c.p.query, c.addr, c.p.header)
	r, err := http.ReadResponse(c.in, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if n, err := io.Copy(io.Discard, r.Body); err != nil || n < 4000 {
		t.Fatalf("%s with %d bytes: %v", r.Status, n, err)
	}
	return r.ContentLength > 0
}
