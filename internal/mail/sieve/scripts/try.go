package scripts

import (
	"cmp"
	"context"
	"io"
	"regexp"
	"strconv"
	"strings"

	"trivet/internal/mail/sieve"
	"trivet/storage/message"
)

// Trial is a script and a message to try it on.
type Trial struct {
	Name, Source string
	Message      io.ReaderAt
	Size         int64
	// From and To are the envelope. By default they are read from the fields that delivery added,
	// or To is the account's address.
	From, To string
}

// Try returns what a script would do, with the account's folders, other scripts and tracked IDs. It
// changes nothing. If the script is invalid or fails, the error is a [*sieve.Error].
func (s *Store) Try(ctx context.Context, id int64, t Trial) (sieve.Outcome, error) {
	script, err := sieve.Parse(t.Source)
	if err != nil {
		return sieve.Outcome{}, err
	}
	owner, err := s.owner(ctx, id)
	if err != nil {
		return sieve.Outcome{}, err
	}
	in, err := t.input()
	if err != nil {
		return sieve.Outcome{}, err
	}
	in.To, in.Now = cmp.Or(in.To, owner.address), s.engine.Now()
	in.Addressee = owner.addressee([]string{in.To})
	a, d := &account{owner: owner, store: s, ctx: ctx, id: id}, Decision{}
	o, err := script.Run(t.Name, a, in)
	if err == nil {
		err = a.resolve(&d, o, in)
	}
	if d.Failure != nil {
		return sieve.Outcome{}, d.Failure
	}
	return o, err
}

var (
	receivedFor     = regexp.MustCompile(`\bfor <([^>]+)>`)
	spamProbability = regexp.MustCompile(`\bprobability=(0\.\d+|1)`)
)

// input reconstructs the circumstances of a delivery from the stored message.
func (t Trial) input() (in sieve.Input, _ error) {
	m, err := message.ScanParts(io.NewSectionReader(t.Message, 0, t.Size))
	if err != nil {
		return in, err
	}
	header, err := io.ReadAll(io.NewSectionReader(t.Message, 0, min(m.HeaderSize, message.MaxHeader)))
	in.Message = &sieve.Message{Header: header, Size: m.Size, Root: m.Root, Content: t.Message}

	returnPath, _ := message.FindHeader(header, "Return-Path")
	in.From, in.To = strings.Trim(cmp.Or(t.From, returnPath), "<> "), t.To
	received, _ := message.FindHeader(header, "Received")
	if found := receivedFor.FindStringSubmatch(received); found != nil && t.To == "" {
		in.To = found[1]
	}
	status, tested := message.FindHeader(header, "X-Spam-Status")
	in.Spam = sieve.Spam{Tested: tested, Junk: strings.HasPrefix(status, "Yes")}
	if found := spamProbability.FindStringSubmatch(status); found != nil {
		in.Spam.Probability, _ = strconv.ParseFloat(found[1], 64) // the pattern allows only numbers
	}
	return in, err
}
