package imap

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"strconv"
	"strings"
	"testing"
)

// discardUntil reads up to the line of a tagged OK without keeping anything.
func (c *client) discardUntil(b *testing.B, tag string) (octets int64) {
	want := []byte(tag + " OK")
	for {
		line, err := c.r.ReadSlice('\n')
		octets += int64(len(line))
		if err != nil && err != bufio.ErrBufferFull {
			b.Fatal(err)
		}
		if bytes.HasPrefix(line, want) {
			return octets
		}
	}
}

// benchCommand measures one command on a selected INBOX of n small messages.
func benchCommand(b *testing.B, n int, command string) {
	f := newFixture(b, nil)
	f.fill(n)
	c := f.login()
	c.ok("SELECT INBOX")
	c.r = bufio.NewReaderSize(c.Conn, 256<<10)
	b.ReportAllocs()
	b.ResetTimer()

	for range b.N {
		c.send("x " + command + "\r\n")
		b.SetBytes(c.discardUntil(b, "x"))
	}
}

func BenchmarkFetch10k(b *testing.B) {
	for name, command := range map[string]string{
		"flags": "FETCH 1:* (FLAGS)", "uidflags": "UID FETCH 1:* (FLAGS)", "envelope": "FETCH 1:* (ENVELOPE)",
		"structure": "FETCH 1:* (BODYSTRUCTURE)", "typical": "FETCH 1:* (UID FLAGS INTERNALDATE RFC822.SIZE ENVELOPE)",
		"search-unseen": "SEARCH UNSEEN", "search-subject": "SEARCH SUBJECT 77", "select": "SELECT INBOX",
		"bodies": "FETCH 1:* (BODY.PEEK[])", "fields": "FETCH 1:* (BODY.PEEK[HEADER.FIELDS (From Subject Date)])",
		"search-body": "SEARCH BODY nothing",
	} {
		b.Run(name, func(b *testing.B) { benchCommand(b, 10_000, command) })
	}
}

// BenchmarkChange10k measures commands that change 10,000 messages, there and back.
func BenchmarkChange10k(b *testing.B) {
	for name, commands := range map[string][2]string{
		"store":        {"STORE 1:* +FLAGS (\\Seen)", "STORE 1:* -FLAGS (\\Seen)"},
		"store-silent": {"STORE 1:* +FLAGS.SILENT (\\Seen)", "STORE 1:* -FLAGS.SILENT (\\Seen)"},
		"copy-1000":    {"COPY 1:1000 Archive", "NOOP"},
	} {
		b.Run(name, func(b *testing.B) {
			f := newFixture(b, nil)
			f.fill(10_000)
			c := f.login()
			c.ok("SELECT INBOX")
			b.ResetTimer()
			for i := range b.N {
				c.ok(commands[i%2])
			}
		})
	}
}

func BenchmarkBody50KB(b *testing.B) {
	f := newFixture(b, nil)
	c := f.login()
	text := "Subject: x\r\n\r\n" + strings.Repeat("The quick brown fox jumps over the lazy dog 0123456789.\r\n", 900)
	const messages = 200
	for i := range messages {
		c.append("INBOX", "", fmt.Sprintf("X-N: %d\r\n", i)+text)
	}

	c.ok("SELECT INBOX")
	b.SetBytes(int64(len(text)) * messages)
	b.ResetTimer()

	for range b.N {
		c.send("x FETCH 1:* BODY.PEEK[]\r\n")
		for range messages {
			line := c.line()
			var size int64
			if _, err := fmt.Sscanf(line[strings.Index(line, "{"):], "{%d}", &size); err != nil {
				b.Fatal(err)
			}
			if _, err := io.CopyN(io.Discard, c.r, size); err != nil {
				b.Fatal(err)
			}

			c.line()
		}

		c.discardUntil(b, "x")
	}
}

func BenchmarkAppend5KB(b *testing.B) {
	f := newFixture(b, nil)
	c := f.login()
	text := "Subject: x\r\n\r\n" + strings.Repeat("The quick brown fox jumps over the lazy dog 0123456789.\r\n", 88)
	for i := range b.N {
		c.append("INBOX", "", fmt.Sprintf("X-N: %d\r\n", i)+text)
	}
}

// BenchmarkIdleSession reports what an idling session costs in memory, its client not counted.
func BenchmarkIdleSession(b *testing.B) {
	f := newFixture(b, func(c *Config) { c.Limits.ConnectionsPerAddress = -1 })
	const sessions = 500
	before := heapAndStack()

	conns := make([]net.Conn, sessions)
	for i := range conns {
		c := f.login()
		c.ok("SELECT INBOX")
		c.send("i IDLE\r\n")
		c.expect("+ idling")
		conns[i] = c.Conn
		c.r = nil
	}

	b.ReportMetric(float64(heapAndStack()-before)/sessions, "B/session")
	runtime.KeepAlive(conns)
}

func heapAndStack() uint64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapInuse + m.StackInuse
}

// BenchmarkFetch500Bodies fetches messages that compress like real ones: prose, and every third
// with an attachment.
func BenchmarkFetch500Bodies(b *testing.B) {
	for _, size := range []int{4 << 10, 40 << 10} {
		b.Run(fmt.Sprint(size>>10, "KiB"), func(b *testing.B) {
			c := newFixture(b, nil).login()
			random := rand.New(rand.NewPCG(1, 1))
			for i := range 500 {
				c.append("INBOX", "", proseMessage(random, size, i%3 == 0))
			}

			c.ok("SELECT INBOX")
			c.r = bufio.NewReaderSize(c.Conn, 256<<10)
			b.ReportAllocs()

			for b.Loop() {
				c.send("x FETCH 1:* BODY.PEEK[]\r\n")
				for range 500 {
					line := c.line()
					n, _ := strconv.Atoi(line[strings.IndexByte(line, '{')+1 : len(line)-1])
					if _, err := c.r.Discard(n + len(")\r\n")); err != nil {
						b.Fatal(err)
					}
				}

				c.discardUntil(b, "x")
			}
		})
	}
}

// proseMessage returns a message of about size bytes, in words from a skewed vocabulary.
func proseMessage(random *rand.Rand, size int, attachment bool) string {
	text := []byte("Subject: prose\r\n\r\n")
	for attachment && len(text) < size*3/4 {
		line := make([]byte, 57)
		for i := range line {
			line[i] = byte(random.Uint32())
		}
		text = append(base64.StdEncoding.AppendEncode(text, line), "\r\n"...)
	}

	for len(text) < size {
		for word := 100 + int(5000*random.Float64()*random.Float64()); word > 0; word /= 25 {
			text = append(text, "bcdfg"[word%5]+byte(word%25/5*3), "aeiou"[word%5])
		}
		text = append(text, []string{" ", " ", " ", " ", " ", "\r\n"}[random.IntN(6)]...)
	}
	return string(text)
}
