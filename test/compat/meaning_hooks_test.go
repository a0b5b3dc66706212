package compat

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

var hookCommand = regexp.MustCompile(`trivet webhook add \S+ (\S+) \S+ (.*)`)

// hookPrograms adds the hooks of the manual, and has mail arrive and rows change.
func hookPrograms(t *testing.T, in inputs) (programs []program) {
	message := sampleMessages(t, in)["sample"]
	schema := splitAtSemicolons(in["more/hooks/schema.sql"])
	changes := splitAtSemicolons(in["more/hooks/changes.sql"])

	for _, name := range in.find(t, `docs/howto/webhooks\.md`, `more/hooks/commands\.txt`) {
		commands := hookCommand.FindAllStringSubmatch(in[name], -1)
		if len(commands) == 0 {
			t.Fatalf("%s adds no webhook", name)
		}

		for _, command := range commands {
			url, events := receiveEvents(t)
			store := func(s *session) {
				s.addAccount()
				s.Command("", "database", "add", s.id, "--dialect", "postgresql")
				s.Command("", "database", "grant", s.id, s.address(), "own")
				s.runScript(s.id, schema)

				flags := strings.Fields(strings.ReplaceAll(command[2], "shop", s.id))
				s.Command("", append([]string{"webhook", "add", s.address(), "hook", url}, flags...)...)
			}
			run := func(s *session) {
				s.observe("delivery", s.deliver(message))
				s.runScript(s.id, changes)
				s.observeEvents(events)
			}
			programs = append(programs, program{name + " " + command[1], store, run})
		}
	}
	return programs
}

// receiveEvents starts the receiver of a hook.
func receiveEvents(t *testing.T) (url string, events <-chan []byte) {
	bodies := make(chan []byte, 1000)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		bodies <- body
	}))
	t.Cleanup(server.Close)

	return server.URL, bodies
}

// observeEvents records each value of the hook's events. They come in order, so a test event marks
// their end.
func (s *session) observeEvents(events <-chan []byte) {
	s.Command("", "webhook", "test", s.address(), "hook")

	var types []string
	for !slices.Contains(types, "webhook.test") {
		select {
		case body := <-events:
			types = append(types, decode[struct{ Type string }](s.T, body).Type)
			s.observeEvent(fmt.Sprint("event ", len(types)), body)
		case <-time.After(patience):
			s.T.Fatalf("%s: events = %v, want webhook.test after them", s.Program(), types)
		}
	}

	if len(types) == 1 {
		s.T.Errorf("%s: the hook of %s got only the test event, want more", s.Program(), s.id)
	}
	s.observe("events", fmt.Sprint(types))
}

func (s *session) observeEvent(name string, body []byte) {
	facts := jsonFacts(body, func(path string, leaf any) string {
		switch path {
		case ".data.trace", ".data.version": // they differ in each run
			return leafType(path, leaf)
		case ".data.authentication": // the spam score depends on the other programs' mail
			leaf, _, _ = strings.Cut(fmt.Sprint(leaf), "; spam=")
		}
		return fmt.Sprintf("%s %T %[2]v", path, leaf)
	})

	slices.Sort(facts)
	for _, fact := range facts {
		path, value, _ := strings.Cut(fact, " ")
		s.observe(name+" "+path, value)
	}
}
