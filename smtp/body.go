package smtp

import (
	"errors"
	"io"
	"time"

	"trivet/internal/mail/submit"
)

var (
	errAborted = errors.New("the client gave the message up")
	errRefused = errors.New("the message was refused before its last chunk")
)

// body is a message on its way in, through DATA or BDAT. Everything but io.EOF means that the
// message is not to be delivered.
type body struct {
	checker    submit.LineChecker
	connection *connection
	started    time.Time
	opened     bool          // go-smtp has called Data
	found      *Authenticity // nil: who sent it is not known
	// why there is no more: io.EOF when the client said that the message is complete
	err error

	fresh bool // DATA: at the start of a line
	loose bool // DATA: the same, but the last line ended in LF alone

	chunked bool  // BDAT
	left    int64 // BDAT: octets of the chunk to come
	last    bool  // BDAT: the chunk is the last one
}

func newBody(c *connection) *body {
	return &body{
		checker:    c.s.server.submitter.NewLineChecker(c.s.submits()),
		connection: c,
		started:    time.Now(),
		fresh:      true,
	}
}

// Read implements io.Reader. Its error is a *reply as soon as the message is known to be refused;
// drain then reads the rest of it.
func (b *body) Read(p []byte) (int, error) {
	n, err := b.next(p)
	if refusal := b.checker.Err(); refusal != nil {
		return 0, refusal
	}
	return n, err
}

// next reads some of the message, whether it is going to be refused or not.
func (b *body) next(p []byte) (n int, err error) {
	for n == 0 && b.err == nil && len(p) > 0 {
		if b.chunked {
			n = b.chunk(p)
		} else {
			n = b.lines(p)
		}
	}
	if n > 0 {
		return n, nil
	}
	return 0, b.err
}

// fill waits for more input; it reports whether there is some.
func (b *body) fill() bool {
	if err := b.connection.fill(b.by(), false); err != nil {
		b.stop(err)
	}
	return b.err == nil
}

// stop notes that no more can be read.
func (b *body) stop(err error) {
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	b.err = err
}

// by is until when the next octets must come.
func (b *body) by() time.Time { return b.connection.limits.dataDeadline(b.started, b.checker.Size()) }

// dataDeadline returns when more of a message must have arrived, given its start and size so far.
func (l *Limits) dataDeadline(started time.Time, size int64) time.Time {
	by := deadline(l.CommandTimeout)
	if l.DataTime > 0 {
		by = earliest(by, started.Add(l.DataTime))
	}
	if l.MinDataRate > 0 {
		paid := time.Duration(float64(size) / float64(l.MinDataRate) * float64(time.Second))
		by = earliest(by, started.Add(dataGrace+paid))
	}
	return by
}

// dataGrace is how long a message may take whatever MinDataRate says.
const dataGrace = time.Minute

// drain reads the rest of a message that is refused, so that the next command is found where it
// starts: what is left of a message must never be executed. Where that cannot be had the session
// ends.
func (b *body) drain() {
	var scratch []byte
	for b.err == nil {
		if scratch == nil {
			scratch = make([]byte, outputBuffer)
		}
		if limit := b.connection.limits.MaxMessageBytes; limit > 0 && b.checker.Size()/2 > limit {
			b.err = errTooLarge
			break
		}
		b.next(scratch)
	}
	if !b.inSync() {
		b.connection.closing = true
	}
}

// inSync reports whether what comes next on the wire is a command.
func (b *body) inSync() bool {
	return b.err == io.EOF || b.err == errAborted || b.err == errRefused
}

// errIncomplete is the refusal of a message whose transfer broke off.
var errIncomplete = &submit.Error{Code: 451, Enhanced: [3]int{4, 3, 0},
	Text: "Message was not received whole"}

// failure returns why the message was refused or not received completely, or nil.
func (b *body) failure() error {
	switch {
	case b.checker.Err() != nil:
		return b.checker.Err()
	case isTimeout(b.err):
		return errTimeout
	case b.err != nil && b.err != io.EOF:
		return errIncomplete.WithCause(b.err)
	}
	return nil
}
