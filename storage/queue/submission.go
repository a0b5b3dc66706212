package queue

import (
	"context"
	"fmt"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// SubmissionLimit limits an account's submissions per hour. 0 means unlimited. In an account's own
// limit, -1 means that the node's setting applies.
type SubmissionLimit struct {
	Messages   int64 `json:"messages" cbor:"1,keyasint"`
	Recipients int64 `json:"recipients" cbor:"2,keyasint"`
}

// Submission attributes a [Delivery] to the submitting account. The delivery fails with KindLimited
// if the account has reached its hourly limit.
type Submission struct {
	Account    int64 `cbor:"1,keyasint"`
	Recipients int64 `cbor:"2,keyasint"`
	// Limit is the node's setting. An account's own limit takes precedence.
	Limit SubmissionLimit `cbor:"3,keyasint"`
}

// SubmissionState holds an account's limits and its usage in the current hour.
type SubmissionState struct {
	SubmissionLimit // 0 means unlimited
	Used            SubmissionLimit
	Until           time.Time // when counting starts again
}

// Left returns how many more messages and recipients may be submitted before Until.
func (s SubmissionState) Left() (messages, recipients int64) {
	left := func(limit, used int64) int64 {
		if limit == 0 {
			return 1 << 40
		}
		return max(0, limit-used)
	}
	return left(s.Messages, s.Used.Messages), left(s.Recipients, s.Used.Recipients)
}

const hourMilli = int64(time.Hour / time.Millisecond)

// Submitted returns an account's usage in the current hour. limit applies unless the account has
// its own.
func (s *Store) Submitted(
	ctx context.Context, account int64, limit SubmissionLimit,
) (SubmissionState, error) {
	var state SubmissionState
	err := s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		state, err = readSubmission(c, account, limit, s.engine.Now().UnixMilli())
		return err
	})
	return state, engine.ReadError("count submissions", err)
}

// readSubmission returns an account's limits and its usage in the hour of at, in Unix milliseconds.
// limit applies where the account has none of its own.
func readSubmission(
	c *engine.Conn, account int64, limit SubmissionLimit, at int64,
) (SubmissionState, error) {
	hour := at / hourMilli
	state := SubmissionState{SubmissionLimit: limit, Until: engine.Millis((hour + 1) * hourMilli)}
	_, err := c.Row("SELECT messages, recipients FROM submission_limit WHERE account_id = ?",
		func(st *sqlite.Stmt) {
			if n := st.ColumnInt64(0); n >= 0 {
				state.Messages = n
			}
			if n := st.ColumnInt64(1); n >= 0 {
				state.Recipients = n
			}
		}, account)
	if err != nil {
		return state, err
	}

	_, err = c.Row(
		"SELECT messages, recipients FROM submission_count WHERE account_id = ? AND hour = ?",
		func(st *sqlite.Stmt) {
			state.Used = SubmissionLimit{st.ColumnInt64(0), st.ColumnInt64(1)}
		}, account, hour)
	return state, err
}

// countSubmission counts a message against the account's hourly limit, or refuses it. The hour
// comes from the command's timestamp, which is set by the proposer's clock.
func countSubmission(t *engine.Tx, b Submission) error {
	state, err := readSubmission(t.DB, b.Account, b.Limit, t.At)
	if err != nil {
		return err
	}

	messages, recipients := state.Left()
	if messages < 1 || recipients < b.Recipients {
		return engine.Fail("submit", engine.KindLimited,
			fmt.Sprintf("the limit of %d messages and %d recipients an hour is reached; "+
				"try again after %s",
				state.Messages, state.Recipients, state.Until.Format("15:04 MST")))
	}

	_, err = t.DB.Exec(`INSERT OR REPLACE INTO submission_count (account_id, hour, messages,
		recipients) VALUES (?, ?, ?, ?)`,
		b.Account, t.At/hourMilli, state.Used.Messages+1, state.Used.Recipients+b.Recipients)
	return err
}

type setSubmissionLimit struct {
	Address string          `cbor:"1,keyasint"`
	Limit   SubmissionLimit `cbor:"2,keyasint"`
}

// SetSubmissionLimit sets an account's own limits. -1 restores the node's setting.
func (s *Store) SetSubmissionLimit(
	ctx context.Context, address string, limit SubmissionLimit,
) error {
	if limit.Messages < -1 || limit.Recipients < -1 {
		return engine.Fail("limit "+engine.Quote(address), engine.KindInvalid,
			"a limit must be positive, or 0 for no limit")
	}

	return directory.DecideFor(ctx, s.engine, kindSetSubmissionLimit, address, func(a string) any {
		return setSubmissionLimit{a, limit}
	})
}

func applySetSubmissionLimit(t *engine.Tx, b setSubmissionLimit) (any, error) {
	id, err := directory.AccountID(t, "limit "+b.Address, b.Address)
	if err != nil {
		return nil, err
	}
	if b.Limit.Messages < 0 && b.Limit.Recipients < 0 {
		_, err = t.DB.Exec("DELETE FROM submission_limit WHERE account_id = ?", id)
		return nil, err
	}

	_, err = t.DB.Exec(`INSERT OR REPLACE INTO submission_limit (account_id, messages, recipients)
		VALUES (?, ?, ?)`, id, b.Limit.Messages, b.Limit.Recipients)
	return nil, err
}
