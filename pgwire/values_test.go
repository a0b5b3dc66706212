package pgwire

import (
	"testing"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// FuzzValues: any bytes are a value of a type or an error, in both formats, and what is printed of
// a value is read as that again.
func FuzzValues(f *testing.F) {
	for _, seed := range []string{"", "t", "-1.5e3", "2026-03-01T10:00:00.5+05:30", "1 year -2:03",
		`\x00ff`, `{1,NULL,"2"}`, "12345678", "t (a) FROM STDIN WITH (FORMAT csv)"} {
		f.Add([]byte(seed))
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		parseCopy(syntax.Read(pgsql.PostgreSQL, "COPY "+string(data)))
		for _, info := range types.All {
			kind := types.Of(info.OID)
			decode(data, kind, formatBinary)
			decode(data, kind.Array(), formatBinary)
			decode(data, kind.Array(), formatText)

			v, err := decode(data, kind, formatText)
			if err != nil || v == nil || kind.IsVector() {
				continue
			}

			printed := kind.Format(v)
			if again, err := kind.Parse(printed); err != nil || kind.Format(again) != printed {
				t.Errorf("%s %q is printed as %q, which is %v %v", kind, data, printed, again, err)
			}
		}
	})
}
