package mail

import (
	"io"
	"strings"
	"testing"

	"trivet/storage/message"
	"trivet/test/internal/harness"
)

// TestWhatUsersSend: a program writes lines that end in LF and are too long. They go out so that every server takes them, say the same, and do
// not tell where the user was. A full mailbox is final, and the user reads so in their language.
func TestWhatUsersSend(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	n := w.Appliance("one.example", "ann")
	sink := w.Sink("elsewhere.example", func(s *harness.Sink) {
		s.Behave = func(line string) string {
			if strings.HasPrefix(line, "RCPT TO:<full") {
				return "552 5.2.2 over quota"
			}
			return ""
		}
	})
	c, err := n.Login("ann@one.example")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ids, words := strings.Repeat("<0123456789@one.example> ", 60), strings.Repeat("word ", 400)
	for _, step := range []struct {
		want int
		line string
	}{{250, "MAIL FROM:<ann@one.example>"}, {250, "RCPT TO:<bea@elsewhere.example>"}, {250, "RCPT TO:<full@elsewhere.example>"}, {354, "DATA"}} {
		if err := c.Cmd(step.want, "%s", step.line); err != nil {
			t.Fatal(err)
		}
	}
	io.WriteString(c.Conn, "From: ann@one.example\nSubject: Hallo\nMessage-ID: <1@one.example>\nContent-Language: de\nReferences: "+ids+"\n\n"+words+"\n..\nend\n\r\n.\r\n")
	if _, _, err := c.Text.ReadResponse(250); err != nil {
		t.Fatalf("lines that end in LF: %v", err)
	}
	n.Wait("sending", func() bool { return len(sink.Got()) == 1 })
	sent := sink.Got()[0].Data
	if !message.ShortLines([]byte(sent)) || strings.Contains(strings.ReplaceAll(sent, "\r\n", ""), "\n") {
		t.Errorf("goes out with long lines, or with LF alone: %q", sent)
	}
	if strings.Contains(sent, "client.example") || strings.Contains(sent, "[127.0.0.1]") {
		t.Errorf("tells where it was written: %q", sent)
	}
	seen, err := message.Scan(strings.NewReader(sent))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(message.DecodeText(seen.Root, io.NewSectionReader(strings.NewReader(sent), seen.Root.BodyOffset, seen.Root.BodySize)))
	if err != nil || !strings.Contains(string(text), words+"\r\n.\r\nend") || strings.Count(seen.References, "<0123456789@one.example>") != 60 {
		t.Errorf("says something else: %q, %q, %v", text, seen.References, err)
	}
	n.Arrives("ann@one.example", "Ihre Nachricht an full@elsewhere.example konnte nicht zugestellt werden.", "Das Postfach ist voll.", "552 5.2.2 over quota", "In-Reply-To: <1@one.example>")
}
