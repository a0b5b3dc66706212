package bench

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// Browsers that only keep the webmail open cost little, and all hear of new mail. Each has a
// connection of its own with TLS and HTTP/2. With TRIVET_SCALE there are 10,000.
func TestIdleBrowsers(t *testing.T) {
	t.Parallel()
	streams := make([]*bufio.Reader, 550)
	if os.Getenv("TRIVET_SCALE") != "" {
		streams = make([]*bufio.Reader, 10_000)
	}
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	admin := n.Caller(t)
	admin.URL, admin.Client.Transport = "https://"+n.At("https"), newBrowserTransport()
	admin.Enter("admin", password)
	for i := range streams {
		browser := http.Client{Jar: admin.Client.Jar, Transport: newBrowserTransport(), Timeout: 5 * patience}
		defer browser.CloseIdleConnections()
		response, err := browser.Get(admin.URL + "/mail/events")
		if err != nil || response.StatusCode != http.StatusOK || response.ProtoMajor != 2 {
			t.Fatalf("browser %d: %v, %v", i, response, err)
		}
		defer response.Body.Close()
		streams[i] = bufio.NewReader(response.Body)
	}
	t.Logf("%d browsers: %d MiB, %v of processor", len(streams), n.ProcStatus("VmRSS")>>20, n.CPU())
	harness.SendAll(t, n.At("smtp"), 1, harness.MailsTo("admin", 1, 500))
	for i, stream := range streams {
		if err := awaitEvent(stream, "mail"); err != nil {
			t.Fatalf("browser %d: %v", i, err)
		}
	}
	peak := n.PeakMemory() >> 20
	t.Logf("peak, with a message for all of them: %d MiB", peak)
	if peak >= 1024 {
		t.Error("that is more than 1 GiB")
	}
}

// newBrowserTransport returns a transport with a connection of its own, by TLS and HTTP/2.
func newBrowserTransport() *http.Transport {
	return &http.Transport{ForceAttemptHTTP2: true, TLSHandshakeTimeout: patience,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
}

func awaitEvent(stream *bufio.Reader, name string) error {
	for {
		line, err := stream.ReadString('\n')
		if err != nil {
			return fmt.Errorf("no event %q: %w", name, err)
		}
		if strings.TrimSpace(line) == "event: "+name {
			return nil
		}
	}
}
