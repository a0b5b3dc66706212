// Package part has the control operations behind `trivet sieve`, and reads the scripts that
// Dovecot has stored.
package part

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"trivet/format/mailfile"
	"trivet/format/textfile"
	"trivet/internal/mail/sieve"
	"trivet/internal/mail/sieve/scripts"
	"trivet/node/control"
	"trivet/storage"
)

// The operations. Those that change a script return the account's scripts.
var (
	List = control.Spec[Owner, []scripts.Script]{Name: "sieve.list", Args: "ADDRESS",
		Summary: "List an account's Sieve scripts"}
	Get = control.Spec[Named, scripts.Script]{Name: "sieve.get", Args: "ADDRESS NAME",
		Summary: "Print a script"}
	Put = control.Spec[Upload, []scripts.Script]{Name: "sieve.put", Args: "ADDRESS NAME FILE",
		Summary: "Check a script, and store or replace it"}
	Activate = control.Spec[Named, []scripts.Script]{Name: "sieve.activate", Args: "ADDRESS NAME",
		Summary: "Make a script the one that filters new mail"}
	Deactivate = control.Spec[Owner, []scripts.Script]{Name: "sieve.deactivate", Args: "ADDRESS",
		Summary: "Stop filtering with a script; the scripts stay"}
	Remove = control.Spec[Named, control.Removed]{Name: "sieve.remove", Args: "ADDRESS NAME",
		Summary: "Remove a script that is not active"}
	Test = control.Spec[trial, sieve.Outcome]{Name: "sieve.test", Args: "ADDRESS MESSAGE",
		Summary: "Show what a script would do with a message file, without doing it"}
)

// Owner names an account.
type Owner struct {
	Address string `json:"address"`
}

func (o Owner) address() string { return o.Address }

// Named names a script.
type Named struct {
	Owner
	Name string `json:"name"`
}

// Upload is the request of [Put].
type Upload struct {
	Named
	Source   []byte `json:"source" cli:"file"` // as a string, JSON would replace invalid UTF-8
	Charset  string `json:"charset" help:"for a file that is not UTF-8: such as windows-1252"`
	Activate bool   `json:"activate" help:"also make it the active script"`
}

type trial struct {
	Owner
	Message []byte `json:"message" cli:"file"`
	Name    string `json:"name" help:"stored script to run; empty: the active one"`
	Script  []byte `json:"script" cli:"file" help:"script to run in place of a stored one"`
	Charset string `json:"charset" help:"for a script that is not UTF-8: such as windows-1252"`
	From    string `json:"from" help:"envelope sender; empty: the message's Return-Path"`
	To      string `json:"to" help:"envelope recipient; empty: the account's address"`
}

type service struct {
	store   *storage.Store
	barrier func(context.Context) error
}

// Operations returns the operations for the control socket. barrier waits until store has all
// acknowledged writes.
func Operations(store *storage.Store, barrier func(context.Context) error) map[string]control.Operation {
	s := service{store, barrier}
	return control.Merge(bind(s, List, s.list), bind(s, Get, s.get), bind(s, Put, s.put),
		bind(s, Activate, s.activate), bind(s, Deactivate, s.deactivate), bind(s, Remove, s.remove),
		bind(s, Test, s.test))
}

// bind returns an operation that calls do with the id of the account that the request names.
func bind[In interface{ address() string }, Out any](
	s service, spec control.Spec[In, Out], do func(context.Context, int64, In) (Out, error),
) map[string]control.Operation {
	return spec.Bind(func(ctx context.Context, in In) (out Out, err error) {
		if err := s.barrier(ctx); err != nil {
			return out, err
		}
		account, err := s.store.AccountByAddress(ctx, in.address())
		if err != nil {
			return out, err
		}
		return do(ctx, account.ID, in)
	})
}

func (s service) list(ctx context.Context, account int64, _ Owner) ([]scripts.Script, error) {
	return s.store.Sieve.List(ctx, account)
}

func (s service) get(ctx context.Context, account int64, in Named) (scripts.Script, error) {
	return s.store.Sieve.Get(ctx, account, in.Name)
}

func (s service) put(ctx context.Context, account int64, in Upload) ([]scripts.Script, error) {
	source, err := textfile.Convert(in.Source, in.Charset)
	if err != nil {
		return nil, control.Invalid("read the script", "%w", err)
	}
	if err := s.store.Sieve.Put(ctx, account, in.Name, string(source)); err != nil {
		return nil, err
	}
	if in.Activate {
		return s.activate(ctx, account, in.Named)
	}
	return s.store.Sieve.List(ctx, account)
}

func (s service) activate(ctx context.Context, account int64, in Named) ([]scripts.Script, error) {
	if err := s.store.Sieve.Activate(ctx, account, in.Name); err != nil {
		return nil, err
	}
	return s.store.Sieve.List(ctx, account)
}

func (s service) deactivate(ctx context.Context, account int64, _ Owner) ([]scripts.Script, error) {
	return s.activate(ctx, account, Named{})
}

func (s service) remove(ctx context.Context, account int64, in Named) (control.Removed, error) {
	return control.Removed{Removed: in.Name}, s.store.Sieve.Delete(ctx, account, in.Name)
}

const opTest = "test the script"

func (s service) test(ctx context.Context, account int64, in trial) (sieve.Outcome, error) {
	script, err := s.scriptOf(ctx, account, in)
	if err != nil {
		return sieve.Outcome{}, err
	}
	if !mailfile.IsSingle(in.Message) && !mailfile.IsMbox(in.Message) {
		return sieve.Outcome{}, control.Invalid(opTest, "the file is not a message; give an .eml file")
	}
	m, err := mailfile.ReadSingle(in.Message)
	if err != nil {
		return sieve.Outcome{}, control.Invalid(opTest, "read the message: %w", err)
	}
	outcome, err := s.store.Sieve.Try(ctx, account, scripts.Trial{
		Name: script.Name, Source: script.Source, From: in.From, To: in.To,
		Message: bytes.NewReader(m.Octets), Size: int64(len(m.Octets))})
	if mistake, is := errors.AsType[*sieve.Error](err); is {
		err = control.Invalid(opTest, "%w", mistake)
	}
	return outcome, err
}

// scriptOf returns the script that a trial is to run.
func (s service) scriptOf(ctx context.Context, account int64, in trial) (scripts.Script, error) {
	switch {
	case in.Script != nil && in.Name != "":
		return scripts.Script{}, control.Invalid(opTest, "give --name or --script, not both")
	case in.Script != nil:
		source, err := textfile.Convert(in.Script, in.Charset)
		if err != nil {
			return scripts.Script{}, control.Invalid(opTest, "%w", err)
		}
		return scripts.Script{Source: string(source)}, nil
	case in.Name != "":
		return s.store.Sieve.Get(ctx, account, in.Name)
	}
	all, err := s.store.Sieve.List(ctx, account)
	if err != nil {
		return scripts.Script{}, err
	}
	active := slices.IndexFunc(all, func(s scripts.Script) bool { return s.Active })
	if active < 0 {
		return scripts.Script{}, control.Invalid(opTest,
			"%s has no active script; give --name or --script", in.Address)
	}
	return s.store.Sieve.Get(ctx, account, all[active].Name)
}
