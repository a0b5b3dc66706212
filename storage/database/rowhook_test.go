package database

import (
	"testing"

	"trivet/internal/pgsql/gin"
)

// The triggers of a GIN index are run again for a parked transaction. A client's own entries, as an
// import writes them, must survive too.
func TestWrittenIndexEntriesSurvive(t *testing.T) {
	entries := gin.NameOf(1)
	insert := "INSERT INTO " + entries + " VALUES ('key', 1)"
	for _, detached := range []bool{false, true} {
		if detached {
			alwaysTakeOver(t)
		}

		f := newFixture(t, Limits{})
		a, b := f.session(), f.session()
		f.must(a, twoRows+"; CREATE TABLE "+entries+" (key, id, PRIMARY KEY (key, id)) WITHOUT ROWID")
		f.expect("[]", a, "BEGIN", insert)
		f.expect("[]", b, "UPDATE t SET n = 1")
		f.expect("[[1]]", a, "COMMIT", "SELECT count(*) FROM "+entries)
		f.expect("[]", a, "BEGIN", "UPDATE t SET n = 2")
		f.expect("[]", b, "DELETE FROM "+entries)
		f.expect("[[0]]", a, "COMMIT", "SELECT count(*) FROM "+entries)
		f.checkFilesEqual()
	}
}
