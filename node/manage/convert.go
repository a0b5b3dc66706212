package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"trivet/internal/node/answers"
	"trivet/internal/pgsql/convert"
	"trivet/internal/pgsql/dialect"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/pgwire"
	"trivet/storage"
	"trivet/storage/database"
	"trivet/storage/engine"
)

// DatabaseConversion is the request of [ConvertDatabase].
type DatabaseConversion struct {
	Name    string `json:"name"`
	Dialect string `json:"dialect" help:"the new dialect: postgresql, sqlite or auto"`
	DryRun  bool   `json:"dry_run" help:"only check whether everything fits"`
}

// DatabaseConverted is the result of [ConvertDatabase].
type DatabaseConverted struct {
	Name    string `json:"name"`
	Dialect string `json:"dialect"` // that was asked for
	DryRun  bool   `json:"dry_run"`
	convert.Report
}

// ConvertDatabase changes the dialect of a database, or reports why it cannot.
var ConvertDatabase = control.Spec[DatabaseConversion, DatabaseConverted]{Name: "database.convert",
	Args: "NAME", Summary: "Change the dialect of a database, if all its tables and values fit", Long: true}

func (d *Directory) convertDatabase(ctx context.Context, in DatabaseConversion) (DatabaseConverted, error) {
	out := DatabaseConverted{Name: in.Name, Dialect: in.Dialect, DryRun: in.DryRun}
	op := fmt.Sprintf("convert database %q", in.Name)
	db, err := d.Store.DatabaseByName(ctx, in.Name)
	if err == nil {
		err = d.checkConversion(op, db, in.Dialect)
	}
	if err != nil {
		return out, err
	}
	if db.Dialect == in.Dialect {
		out.Report = convert.Report{Problems: []string{}, Notes: []string{"it has this dialect already"}}
		return out, nil
	}
	notes, err := d.savedQueryNotes(ctx, in)
	if err != nil {
		return out, err
	}

	operator := storage.SQLUser{Operator: true, Untranslated: true}
	session, err := d.Store.OpenSQL(ctx, operator, in.Name, storage.ConsistencyLinearizable)
	if err != nil {
		return out, err
	}
	defer session.Close()
	translate := func() storage.SQLSession {
		return pgwire.New(pgwire.Config{Databases: d.Store}).Translate(session, operator, db.Owner, db.Name)
	}
	out.Report, err = convert.Run(ctx, convert.Database{Session: session, Translate: translate},
		in.Dialect, in.DryRun)
	out.Notes = append(out.Notes, notes...)
	return out, conversionError(op, err)
}

// savedQueryNotes names the saved and scheduled queries that a conversion gives another dialect.
func (d *Directory) savedQueryNotes(ctx context.Context, in DatabaseConversion) (notes []string, _ error) {
	all, err := answers.AllSaved(ctx, d.Store)
	for _, q := range all {
		if q.Database == in.Name {
			notes = append(notes, fmt.Sprintf("the saved query %q of %s then has the dialect %s; check its LIKE, its divisions and its order of NULL",
				q.Name, q.Owner.Address, in.Dialect))
		}
	}
	return notes, err
}

// checkConversion refuses a conversion that cannot succeed.
func (d *Directory) checkConversion(op string, db storage.Database, to string) error {
	if to == "" {
		return &storage.Error{Op: op, Kind: storage.KindInvalid, Hint: "give --dialect postgresql, sqlite or auto"}
	}
	most := cmp.Or(d.Settings.SQLLimits().EffectBytes, database.MaxBytes)
	if to == dialect.PostgreSQL && db.Dialect != to && db.Bytes > most {
		return &storage.Error{Op: op, Kind: storage.KindTooLarge, Hint: largeConversion,
			Err: fmt.Errorf("it has %s, and one transaction may write %s", config.Size(db.Bytes).Rounded(),
				config.Size(most).Rounded())}
	}
	if err := dialect.Check(to); err != nil {
		return engine.Fail(op, engine.KindInvalid, err.Error())
	}
	return nil
}

const largeConversion = "raise the setting sql-effect-size, or load its pg_dump into a new database"

// conversionError adds the next step to the error of a conversion.
func conversionError(op string, err error) error {
	cause, ok := errors.AsType[*storage.SQLError](database.Translated(err))
	if !ok {
		return err
	}
	out := &storage.Error{Op: op, Kind: storage.KindInvalid, Err: errors.New(cause.Message), Hint: cause.Hint}
	switch cause.State {
	case database.StateUnknown:
		out.Kind, out.Hint = storage.KindUnknown, "'trivet database list' shows whether it was converted"
	case database.StateUnavailable:
		out.Kind = storage.KindUnavailable
	case database.StateConflict:
		out.Hint = "nothing has changed; stop the programs that write to it, and try again"
	case database.StateTooLong:
		out.Kind, out.Hint = storage.KindTooLarge, "nothing has changed; "+largeConversion
	}
	return out
}
