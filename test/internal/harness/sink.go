package harness

import (
	"bufio"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

// Sink is a mail server of another system, in this process.
type Sink struct {
	World *World
	// Behave may answer a line in place of the sink, "." is the end of a message; "" lets the sink do it, "drop" closes
	// the connection, "hang" says nothing until the test ends, "slow:TEXT" says TEXT an octet a second.
	Behave func(line string) string
	// Took is called with each message before it is answered.
	Took func(m SinkMessage)
	// Sips: it reads an octet a second.
	Sips bool
	// Began is called with the envelope when DATA was said, before that is answered.
	Began func(m SinkMessage)

	Mu       sync.Mutex
	Messages []SinkMessage
	open     int
	Most     int // connections at a time
	Ended    chan struct{}
}

// SinkMessage is a message that a sink has got whole.
type SinkMessage struct {
	From string // the MAIL command
	To   []string
	Data string
}

// Sink starts one for a domain.
func (w *World) Sink(domain string, change ...func(*Sink)) *Sink {
	w.T.Helper()
	s := &Sink{World: w, Ended: make(chan struct{})}
	for _, c := range change {
		c(s)
	}
	l, err := net.Listen("tcp", w.Address(domain))
	if err != nil {
		w.T.Fatal(err)
	}
	w.T.Cleanup(func() { close(s.Ended); l.Close() })
	go s.Accept(l)
	return s
}

// Accept serves the connections of a listener until it is closed.
func (s *Sink) Accept(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go s.Serve(conn)
	}
}

// Got returns what came so far.
func (s *Sink) Got() []SinkMessage {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	return slices.Clone(s.Messages)
}

func (s *Sink) count(delta int) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	s.open += delta
	s.Most = max(s.Most, s.open)
}

// drawl says a line, an octet a second.
func (s *Sink) drawl(conn net.Conn, text string) bool {
	for _, c := range []byte(text + "\r\n") {
		select {
		case <-s.Ended:
			return false
		case <-time.After(time.Second):
		}
		conn.Write([]byte{c})
	}
	return true
}

// sipping reads an octet a second.
type sipping struct{ net.Conn }

func (s sipping) Read(p []byte) (int, error) {
	time.Sleep(time.Second)
	return s.Conn.Read(p[:1])
}

func (s *Sink) Serve(conn net.Conn) {
	s.count(+1)
	defer s.count(-1)
	defer conn.Close()
	in := bufio.NewReader(conn)
	if s.Sips {
		in = bufio.NewReaderSize(sipping{conn}, 16)
	}
	var m SinkMessage
	for line := "CONNECT"; ; {
		reply := ""
		if s.Behave != nil {
			reply = s.Behave(line)
		}
		verb, _, _ := strings.Cut(strings.ToUpper(line), " ")
		switch {
		case reply == "drop":
			return
		case reply == "hang":
			<-s.Ended
			return
		case strings.HasPrefix(reply, "slow:"):
			if !s.drawl(conn, reply[5:]) {
				return
			}
			reply = "-"
		case reply != "":
		case verb == "CONNECT":
			reply = "220 sink ESMTP"
		case verb == "EHLO":
			reply = "250-sink\r\n250-PIPELINING\r\n250-8BITMIME\r\n250 SMTPUTF8"
		case verb == "MAIL":
			m = SinkMessage{From: line}
			reply = "250 2.1.0 Ok"
		case verb == "RCPT":
			m.To = append(m.To, strings.Trim(line[strings.IndexByte(line, '<'):], "<>"))
			reply = "250 2.1.5 Ok"
		case verb == "DATA":
			if s.Began != nil {
				s.Began(m)
			}
			io.WriteString(conn, "354 go ahead\r\n")
			var text strings.Builder
			for {
				l, err := in.ReadString('\n')
				if err != nil {
					return
				}
				if l == ".\r\n" {
					break
				}
				text.WriteString(strings.TrimPrefix(l, "."))
			}
			m.Data = text.String()
			last := ""
			if s.Behave != nil {
				last = s.Behave(".")
			}
			if last == "drop" {
				return
			}
			s.Mu.Lock()
			s.Messages = append(s.Messages, m)
			s.Mu.Unlock()
			if s.Took != nil {
				s.Took(m)
			}
			reply = "250 2.0.0 Ok"
			if slow, ok := strings.CutPrefix(last, "slow:"); ok {
				if !s.drawl(conn, slow) {
					return
				}
				reply = "-"
			}
		case verb == "QUIT":
			io.WriteString(conn, "221 bye\r\n")
			return
		case verb == "RSET", verb == "NOOP":
			reply = "250 2.0.0 Ok"
		default:
			reply = "502 5.5.1 never heard of it"
		}
		if reply != "-" {
			if _, err := io.WriteString(conn, reply+"\r\n"); err != nil {
				return
			}
		}
		l, err := in.ReadString('\n')
		if err != nil {
			return
		}
		line = strings.TrimRight(l, "\r\n")
	}
}
