package jmaptest

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"trivet/internal/protocol/jmap"
	"trivet/storage"
)

// Client talks to a Trivet's JMAP server. Its methods fail the test on errors, and expand [Vars] in
// their texts.
type Client struct {
	T             testing.TB
	HTTP          *http.Client
	URL           string // the origin
	Authorization string
	Using         []string // nil: all capabilities of the session
	Vars          Vars
	Account       storage.Account // set by a Fixture
}

// NewClient returns a client that logs in with a password.
func NewClient(t testing.TB, url, user, password string) *Client {
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	return &Client{T: t, HTTP: &http.Client{Transport: transport}, URL: url, Vars: Vars{},
		Authorization: "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))}
}

// Reply is an HTTP response, or a part of its JSON.
type Reply struct {
	Status int
	Header http.Header
	Body   string
	Value  any // the decoded JSON, if any
	client *Client
}

// Want fails the test unless the value matches a pattern; see [Vars.Match].
func (r Reply) Want(pattern string) Reply {
	r.client.T.Helper()
	if err := r.client.Vars.Match(pattern, r.Value); err != nil {
		r.client.T.Fatalf("%v\nin %.4000s", err, r.Body)
	}
	return r
}

// Open sends a request with header fields of the form "Name: value". The caller closes the body.
func (c *Client) Open(method, path, body string, fields ...string) *http.Response {
	c.T.Helper()
	r, err := http.NewRequestWithContext(c.T.Context(), method, c.URL+c.Vars.Expand(path),
		strings.NewReader(body))
	if err != nil {
		c.T.Fatal(err)
	}
	r.Header.Set("Authorization", c.Authorization)
	for _, field := range fields {
		name, value, _ := strings.Cut(field, ": ")
		r.Header.Set(name, value)
	}
	response, err := c.HTTP.Do(r)
	if err != nil {
		c.T.Fatal(err)
	}
	return response
}

// Do is like Open, but reads the response and checks its status.
func (c *Client) Do(status int, method, path, body string, fields ...string) Reply {
	c.T.Helper()
	response := c.Open(method, path, body, fields...)
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != status {
		c.T.Fatalf("%s %s: status %d, want %d: %v\n%.4000s\nfor %.1000s",
			method, path, response.StatusCode, status, err, data, body)
	}
	reply := Reply{Status: status, Header: response.Header, Body: string(data), client: c}
	_ = json.Unmarshal(data, &reply.Value) // not every response is JSON
	return reply
}

// Session returns the Session object.
func (c *Client) Session() Reply {
	c.T.Helper()
	return c.Do(http.StatusOK, "GET", jmap.SessionPath, "")
}

// Post sends a Request object.
func (c *Client) Post(status int, request string) Reply {
	c.T.Helper()
	return c.Do(status, "POST", jmap.APIPath, c.Vars.Expand(request), "Content-Type: application/json")
}

// Calls sends calls of the form `Foo/get {"ids": null}`, with the ids "0", "1" and so on. The
// reply's value is the list of responses.
func (c *Client) Calls(calls ...string) Reply {
	c.T.Helper()
	if c.Using == nil {
		c.Using = jmap.SortedKeys(c.Session().Value.(jmap.Record)["capabilities"].(jmap.Record))
	}
	var list []string
	for i, call := range calls {
		name, arguments, _ := strings.Cut(call, " ")
		list = append(list, fmt.Sprintf(`[%q, %s, "%d"]`, name, arguments, i))
	}
	using, _ := json.Marshal(c.Using) // strings
	r := c.Post(http.StatusOK, fmt.Sprintf(`{"using": %s, "methodCalls": [%s]}`, using, strings.Join(list, ",")))
	r.Value = r.Value.(jmap.Record)["methodResponses"]
	return r
}

// Call sends one call. The reply's value is the arguments of the first response, or its error.
func (c *Client) Call(call string) Reply {
	c.T.Helper()
	r := c.Calls(call)
	r.Value = r.Value.([]any)[0].([]any)[1]
	return r
}
