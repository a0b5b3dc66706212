package sqlmail

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"trivet/internal/feature/gate"
	gatestate "trivet/internal/feature/gate/state"
	"trivet/internal/feature/sqlmail/state"
	"trivet/storage"
)

// settingInherited holds, for each outbox, the highest id that was pending when the server was restored
// or copied. Later rows are new work. In an outbox that is not listed, all rows count as inherited.
const settingInherited = "sqlmail.inherited"

// Hold declares the outboxes to the gate.
func (s *Service) Hold() gate.Hold {
	return gate.Hold{List: s.listWaiting, Inherit: s.noteInherited, Activate: s.activate}
}

// eachOutbox calls do for each database that has senders and is not quarantined, and joins the errors.
func (s *Service) eachOutbox(ctx context.Context, patience time.Duration, do func(state.Link, session) error) error {
	visit := func(l state.Link) error {
		if d, err := s.cfg.Store.DatabaseByName(ctx, l.Name); err != nil || d.Quarantine != "" {
			return err
		}

		db, err := s.open(ctx, l, patience)
		if err != nil {
			return err
		}
		defer db.Close()

		return do(l, db)
	}

	linked, failed := s.state.Linked(ctx)
	for _, id := range linked {
		l, err := s.state.Link(ctx, id)
		if err == nil && len(l.Senders) > 0 {
			err = visit(l)
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("the outbox of %s: %w", l.Name, err))
		}
	}
	return failed
}

// noteInherited writes settingInherited. It leaves the databases as they were restored.
func (s *Service) noteInherited(ctx context.Context) error {
	last := map[int64]int64{}
	err := s.eachOutbox(ctx, 0, func(l state.Link, db session) error {
		id, err := db.aggregate(ctx, "ifnull(max(id), 0)", "state = 'pending'")
		if err == nil {
			last[l.Database] = id
		}
		return err
	})
	if err != nil { // one unreadable database must not stop a recovery
		s.cfg.Logger.Warn("an outbox cannot be read; the activation will hold all its pending rows", "error", err)
	}

	value, err := json.Marshal(last)
	if err != nil {
		return err
	}
	return s.cfg.Store.SetSetting(ctx, settingInherited, value)
}

// pendingInherited returns the condition for the inherited rows of an outbox that awaits the activation.
func (s *Service) pendingInherited(ctx context.Context, l state.Link) (string, error) {
	var last map[int64]int64
	value, err := s.cfg.Store.Setting(ctx, settingInherited)
	if err == nil {
		err = json.Unmarshal(value, &last)
	}
	if err != nil && storage.KindOf(err) != storage.KindNotFound {
		return "", err
	}

	condition := "state = 'pending' AND form IS NULL"
	if id, known := last[l.Database]; known {
		condition += fmt.Sprint(" AND id <= ", id)
	}
	return condition, nil
}

// inheritedReply returns the literal that marks a held row as inherited. It names the database, so
// that a release passes over the same row in a copy of that.
func inheritedReply(l state.Link) string {
	return "'the original server may have sent this (" + l.Origin + ")'"
}

func heldInherited(l state.Link) string { return "state = 'held' AND reply = " + inheritedReply(l) }

// holdInherited holds the inherited rows of an outbox that awaits the activation.
func (s *Service) holdInherited(ctx context.Context, l state.Link, db session) error {
	pending, err := s.pendingInherited(ctx, l)
	if err != nil {
		return err
	}

	if rows, err := db.aggregate(ctx, "count(*)", pending); rows == 0 {
		return err
	}

	_, err = db.Transaction(ctx, []storage.SQLStatement{
		statement("UPDATE mail_outbox SET state = 'held', reply = " + inheritedReply(l) + " WHERE " + pending),
	})
	return err
}

func (s *Service) activate(ctx context.Context, inherited gatestate.Decision) error {
	return s.eachOutbox(ctx, 5*time.Second, func(l state.Link, db session) error {
		if l.AwaitsActivation() {
			if err := s.holdInherited(ctx, l, db); err != nil {
				return err
			}
			if err := s.state.Resume(ctx, l.Database); err != nil {
				return err
			}
		}

		switch rows, err := db.aggregate(ctx, "count(*)", heldInherited(l)); {
		case rows == 0, l.Locked, inherited == gatestate.Keep:
			return err
		case inherited == gatestate.Release:
			return db.updateRows(ctx, "state = 'pending', reply = NULL", heldInherited(l))
		}
		return db.forgetInherited(ctx, l)
	})
}

// forgetInherited leaves the inherited rows held, but no longer for the gate to release.
func (s session) forgetInherited(ctx context.Context, l state.Link) error {
	return s.updateRows(ctx, "reply = 'not sent after a restore or a move'", heldInherited(l))
}

// endPause prepares a paused outbox for its senders to be granted again.
func (s *Service) endPause(ctx context.Context, l state.Link, db session) error {
	if l.Locked { // a thief may have written the rows
		return db.forgetInherited(ctx, l)
	}
	return s.holdInherited(ctx, l, db)
}

func (s *Service) listWaiting(ctx context.Context) (all []gate.Waiting, _ error) {
	err := s.eachOutbox(ctx, 0, func(l state.Link, db session) error {
		some, err := s.waitingIn(ctx, l, db)
		all = append(all, some...)
		return err
	})
	return all, err
}

// waitingIn lists the pause and the held rows of one outbox.
func (s *Service) waitingIn(ctx context.Context, l state.Link, db session) (all []gate.Waiting, _ error) {
	outbox := "the outbox of " + l.Name
	inspect := "trivet database mail " + l.Name
	if l.Locked {
		return []gate.Waiting{gate.Paused(outbox, inspect)}, nil
	}

	isInherited := heldInherited(l)
	if l.Paused {
		pending, err := s.pendingInherited(ctx, l)
		if err != nil {
			return nil, err
		}

		isInherited += " OR " + pending
		all = append(all, gate.UntilActivated("%s", outbox))
	}

	inherited, inheritedErr := db.aggregate(ctx, "count(*)", isInherited)
	if inherited > 0 {
		all = append(all, gate.UntilReleased("rows in %s: %d", outbox, inherited))
	}

	others, err := db.aggregate(ctx, "count(*)", "state = 'held' AND ifnull(reply, '') <> "+inheritedReply(l))
	if others > 0 {
		all = append(all, gate.Waiting{What: fmt.Sprintf("held rows in %s: %d", outbox, others), Reason: gate.Manual,
			Why: "held by hand, as copies or to end a loop", Fix: inspect})
	}
	return all, cmp.Or(inheritedErr, err)
}

// aggregate computes an integer from some rows of the outbox. It returns 0 if there is no such table.
func (s session) aggregate(ctx context.Context, expression, condition string) (int64, error) {
	if present, err := s.definition(ctx, "mail_outbox"); present == "" {
		return 0, err
	}

	rows, err := s.query(ctx, "SELECT "+expression+" FROM mail_outbox WHERE "+condition)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(text(rows[0][0]), 10, 64)
}
