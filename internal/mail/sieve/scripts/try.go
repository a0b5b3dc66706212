package scripts

import (
	"cmp"
	"context"
	"errors"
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
	o, err := a.try(&d, t, in)
	if d.Failure != nil {
		return sieve.Outcome{}, d.Failure
	}
	return o, err
}

// try runs a stored script at its level, and any other as if it were saved now.
func (a *account) try(d *Decision, t Trial, in sieve.Input) (sieve.Outcome, error) {
	stored, err := a.store.Get(a.ctx, a.id, t.Name)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return sieve.Outcome{}, err
	}
	if err == nil && stored.Source == t.Source {
		return a.runStored(d, t.Name, in)
	}

	script, err := sieve.Parse(t.Source)
	if err != nil {
		return sieve.Outcome{}, err
	}
	return a.run(d, compiled{name: t.Name, script: script}, in)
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
