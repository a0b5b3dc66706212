package directory

import (
	"context"
	"fmt"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// AutoReply is a [Vacation] that keeps its texts while it is turned off.
type AutoReply struct {
	Vacation
	Enabled       bool
	GeneratedText bool // the user wrote no plain text
}

// AutoReply returns an account's automatic reply, which is zero if it has none.
func (s *People) AutoReply(ctx context.Context, account int64) (r AutoReply, _ error) {
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row(`SELECT a.address, v.subject, v.text, v.from_at, v.until_at, v.every, v.html,
			v.enabled, v.generated_text FROM vacation v
			JOIN account a ON a.id = v.account_id WHERE v.account_id = ?`, func(st *sqlite.Stmt) {
			r.Vacation = Vacation{st.ColumnText(0), st.ColumnText(1), st.ColumnText(2),
				engine.TimeOrZero(st.ColumnInt64(3)), engine.TimeOrZero(st.ColumnInt64(4)),
				time.Duration(st.ColumnInt64(5)) * time.Millisecond, st.ColumnText(6)}
			r.Enabled, r.GeneratedText = st.ColumnBool(7), st.ColumnBool(8)
		}, account)
		return err
	})
	return r, engine.ReadError("read vacation notice", err)
}

type setAutoReply struct {
	Vacation      setVacation `cbor:"1,keyasint"`
	HTML          string      `cbor:"2,keyasint,omitempty"`
	Enabled       bool        `cbor:"3,keyasint,omitempty"`
	GeneratedText bool        `cbor:"4,keyasint,omitempty"`
}

var kindSetAutoReply = engine.Declare(&commands, 633, applySetAutoReply).Since(10).Changing(Changed)

// SetAutoReply is like [Store.SetVacation], and also stores the HTML.
func (s *People) SetAutoReply(ctx context.Context, r AutoReply) error {
	if len(r.HTML) > MaxVacationText {
		return engine.Fail("set the automatic reply", engine.KindTooLarge,
			fmt.Sprintf("the HTML can have at most %d bytes", MaxVacationText))
	}
	if err := r.check(r.Enabled); err != nil {
		return err
	}
	return DecideFor(ctx, s.engine, kindSetAutoReply, r.Address, func(a string) any {
		return setAutoReply{r.command(a), r.HTML, r.Enabled, r.GeneratedText}
	})
}

func applySetAutoReply(t *engine.Tx, b setAutoReply) (any, error) {
	_, err := applySetVacation(t, b.Vacation)
	if err == nil {
		_, err = t.DB.Exec(`UPDATE vacation SET html = ?, enabled = ?, generated_text = ?
			WHERE account_id = (SELECT id FROM account WHERE address = ?)`,
			b.HTML, b.Enabled, b.GeneratedText, b.Vacation.Address)
	}
	return nil, err
}
