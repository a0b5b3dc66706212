package state

import (
	"strings"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// WriterLevel is the feature level from which an origin can be narrowed to a writer.
const WriterLevel = 17

// writerMark separates the name of an origin from the writer to whom it is narrowed. No domain or
// network contains it.
const writerMark = " Reply-To: "

// Narrow returns an origin that matches only the mail that a form or a service sends for writer.
func (o Origin) Narrow(writer string) Origin { return Origin{o.Kind, o.Name + writerMark + writer} }

// Split reverses [Origin.Narrow]. The writer is empty if o is not narrowed.
func (o Origin) Split() (whole Origin, writer string) {
	name, writer, _ := strings.Cut(o.Name, writerMark)
	return Origin{o.Kind, name}, writer
}

// exportCorrections selects an account's rows, with each name split as by [Origin.Split].
const exportCorrections = `SELECT account_id, address, kind, substr(name, 1, cut - 1) AS name, cause, at,
	former_cause, former_at, substr(name, cut + length(mark)) AS reply_to
	FROM (SELECT *, instr(name || mark, mark) AS cut FROM spam_correction, (SELECT '` + writerMark + `' AS mark))
	WHERE account_id = ? ORDER BY address, kind, name, reply_to`

func eraseWriter(t *engine.Tx, e directory.Erased) error {
	if t.Level < WriterLevel {
		return nil
	}

	t.Changes(changed)
	_, err := t.DB.Exec("DELETE FROM spam_correction WHERE substr(name, -length(?1)) = ?1", writerMark+e.Address)
	return err
}
