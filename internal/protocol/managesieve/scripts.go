package managesieve

import (
	"context"
	"errors"
	"strconv"

	"trivet/internal/mail/sieve"
	"trivet/internal/mail/sieve/scripts"
	"trivet/internal/protocol/mailconn"
)

// responseCodes maps the errors that a user can cure to response codes (RFC 5804 section 1.3).
var responseCodes = map[error]string{
	scripts.ErrNotFound: "NONEXISTENT",
	scripts.ErrExists:   "ALREADYEXISTS",
	scripts.ErrActive:   "ACTIVE",
	scripts.ErrTooLarge: codeMaxSize,
	scripts.ErrTooMany:  "QUOTA/MAXSCRIPTS",
	scripts.ErrQuota:    "QUOTA",
	scripts.ErrName:     "",
}

// finish sends OK if err is nil, and otherwise returns the refusal for it.
func (s *session) finish(err error) error {
	if err == nil {
		s.Reply(`OK "Done"`)
		return nil
	}
	for known, code := range responseCodes {
		if errors.Is(err, known) {
			return &mailconn.Refusal{Code: code, Text: known.Error()}
		}
	}
	if syntax, is := errors.AsType[*sieve.Error](err); is {
		return &mailconn.Refusal{Text: syntax.Error()}
	}
	return err
}

func (s *session) haveSpace(ctx context.Context, args []string) error {
	size, err := strconv.ParseUint(args[1], 10, 32)
	if err != nil && !errors.Is(err, strconv.ErrRange) {
		return mailconn.Bad("The size is not a number")
	}
	return s.finish(s.store.HaveSpace(ctx, s.Who.AccountID, args[0], int64(size)))
}

func (s *session) checkScript(_ context.Context, args []string) error {
	_, err := sieve.Parse(args[0])
	return s.finish(err)
}

func (s *session) putScript(ctx context.Context, args []string) error {
	return s.finish(s.store.Put(ctx, s.Who.AccountID, args[0], args[1]))
}

func (s *session) listScripts(ctx context.Context, _ []string) error {
	all, err := s.store.List(ctx, s.Who.AccountID)
	for _, script := range all {
		if script.Active {
			s.Reply("%s ACTIVE", quote(script.Name))
		} else {
			s.Reply("%s", quote(script.Name))
		}
	}
	return s.finish(err)
}

func (s *session) getScript(ctx context.Context, args []string) error {
	script, err := s.store.Get(ctx, s.Who.AccountID, args[0])
	if err == nil {
		s.Reply("%s", literal(script.Source))
	}
	return s.finish(err)
}

func (s *session) setActive(ctx context.Context, args []string) error {
	return s.finish(s.store.Activate(ctx, s.Who.AccountID, args[0]))
}

func (s *session) renameScript(ctx context.Context, args []string) error {
	return s.finish(s.store.Rename(ctx, s.Who.AccountID, args[0], args[1]))
}

func (s *session) deleteScript(ctx context.Context, args []string) error {
	return s.finish(s.store.Delete(ctx, s.Who.AccountID, args[0]))
}
