package jmappush

import (
	"bufio"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/jmaptest"
)

// events opens an event source. The function returns the next event's fields, or nil at the end.
func events(c *jmaptest.Client, query string, fields ...string) func() map[string]string {
	response := c.Open("GET", jmap.EventSourcePath+"?"+query, "", fields...)
	c.T.Cleanup(func() { response.Body.Close() })
	if response.Header.Get("Content-Type") != "text/event-stream" {
		c.T.Fatal(response.Status)
	}
	lines := bufio.NewScanner(response.Body)
	return func() map[string]string {
		for event := map[string]string{}; lines.Scan(); {
			if name, value, ok := strings.Cut(lines.Text(), ": "); ok {
				event[name] = value
			} else if event["data"] != "" {
				return event
			} else {
				clear(event)
			}
		}
		return nil
	}
}

// 8620 7.1, 7.3
func TestEventSource(t *testing.T) {
	f := newFixture(t)
	all, once := events(f.Ann, "types=*&closeafter=no&ping=0"), events(f.Ann, "types=Count&closeafter=state")
	otherType, otherUser := events(f.Ann, "types=Fixed&ping=1"), events(f.Bob, "ping=1")
	f.deliver()
	first := all()
	f.match([]byte(first["data"]), f.counted())
	if once()["event"] != "state" || once() != nil {
		t.Error("closeafter=state did not give exactly one event")
	}
	for _, ping := range []map[string]string{otherType(), otherUser()} {
		if ping["event"] != "ping" || ping["id"] != "" || ping["data"] != `{"interval":1}` {
			t.Errorf("got %v, want a ping", ping)
		}
	}
	f.deliver()
	f.match([]byte(all()["data"]), f.counted())
	f.match([]byte(events(f.Ann, "", "Last-Event-ID: "+first["id"])()["data"]), f.counted())
	f.Ann.Do(400, "GET", jmap.EventSourcePath+"?closeafter=never", "")
	f.service.EndStreams()
	if all() != nil {
		t.Error("the stream outlasts a shutdown")
	}
}

func TestStreamsAreLimited(t *testing.T) {
	f := newFixture(t)
	for range maxStreams {
		events(f.Ann, "")
	}
	f.Ann.Do(429, "GET", jmap.EventSourcePath, "")
	events(f.Bob, "")
}

type testSocket struct {
	*websocket.Conn
	f *fixture
}

func (f *fixture) dial(c *jmaptest.Client) testSocket {
	c.Session().Want(`{"capabilities": {"urn:ietf:params:jmap:websocket": {"url": "{{ws}}", "supportsPush": true}}}`)
	conn, _, err := websocket.Dial(f.T.Context(), f.Vars["ws"], &websocket.DialOptions{
		Subprotocols: []string{"jmap"}, HTTPHeader: http.Header{"Authorization": {c.Authorization}}})
	f.Must(err)
	f.T.Cleanup(func() { conn.CloseNow() })
	return testSocket{conn, f}
}

func (s testSocket) send(text string) testSocket {
	s.f.Must(s.Write(s.f.T.Context(), websocket.MessageText, []byte(s.f.Vars.Expand(text))))
	return s
}

func (s testSocket) want(patterns ...string) {
	s.f.T.Helper()
	_, data, err := s.Read(s.f.T.Context())
	s.f.Must(err)
	for _, pattern := range patterns {
		s.f.match(data, pattern)
	}
}

// echo also shows that the earlier messages have been handled.
func (s testSocket) echo() {
	s.f.T.Helper()
	s.send(`{"@type": "Request", "id": "r", "using": ["urn:ietf:params:jmap:core"], "methodCalls": [["Core/echo", {"a": 1}, "0"]]}`).
		want(`{"@type": "Response", "requestId": "r", "sessionState": "*", "methodResponses": [["Core/echo", {"a": 1}, "0"]]}`)
}

// 8887 3, 4.2, 4.3
func TestWebSocket(t *testing.T) {
	f := newFixture(t)
	s := f.dial(f.Ann)
	s.send("{").want(`{"@type": "RequestError", "requestId": null, "type": "urn:ietf:params:jmap:error:notJSON"}`)
	s.send(`{"id": "a"}`).want(`{"requestId": "a", "type": "urn:ietf:params:jmap:error:notRequest", "status": 400}`)
	s.send(`{"@type": "WebSocketPushEnable", "dataTypes": null}`).echo()
	f.deliver()
	s.want(f.counted(), `{"pushState": "{{known}}"}`)
	s.send(`{"@type": "WebSocketPushDisable"}`).echo()
	f.deliver()
	f.dial(f.Ann).send(`{"@type": "WebSocketPushEnable", "pushState": "{{known}}"}`).want(f.counted())
	s.send(strings.Repeat(" ", jmap.MaxSizeRequest+9)).want(`{"limit": "maxSizeRequest"}`)
	s.echo()
	f.CutOff.Store(true)
	s.send(`{"@type": "Request"}`).want(`{"status": 503}`)
	f.Must(s.Write(t.Context(), websocket.MessageBinary, nil))
	if _, _, err := s.Read(t.Context()); websocket.CloseStatus(err) != websocket.StatusUnsupportedData {
		t.Errorf("after a binary message: %v", err)
	}
}

func TestStreamsEndWithTheirCredential(t *testing.T) {
	f := newFixture(t)
	phone, revoke := f.phone()
	next, revoked, other := events(phone, ""), f.dial(phone), f.dial(f.Ann)
	revoke()
	if _, _, err := revoked.Read(t.Context()); err == nil || next() != nil {
		t.Error("a stream goes on")
	}
	other.echo()
}
