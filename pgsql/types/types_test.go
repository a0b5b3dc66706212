package types

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

// The answers in ../testdata cover how values are read and printed.

// The modifiers are the values of pg_attribute.atttypmod.
func TestNamesAndModifiers(t *testing.T) {
	for _, want := range []struct {
		written, name string
		modifier      int32
	}{
		{"INT", "integer", -1},
		{"varchar(9)", "character varying(9)", 13},
		{"varchar(9)[]", "character varying(9)[]", 13},
		{"decimal(10, 2)", "numeric(10,2)", 655366},
		{"timestamptz(3)", "timestamp(3) with time zone", 3},
		{"time(0) without time zone", "time(0) without time zone", 0},
	} {
		got := Named(want.written)
		if got.String() != want.name || got.Modifier() != want.modifier {
			t.Errorf("%s is %s with modifier %d", want.written, got, got.Modifier())
		}
		if back := Modified(got.OID, want.modifier); back != got {
			t.Errorf("the modifier of %s gives %s", got, back)
		}
	}
}

func TestTypesOfLenientColumns(t *testing.T) {
	for declared, want := range map[string]OID{
		"": Unknown, "ANY": Unknown, "TINYINT": Int8, "INTERVAL": Text, "BLOB": Bytea,
		"DOUBLE": Float8, "CLOB": Text, "DATETIME": Timestamp, "DATE": Date, "BOOLEAN": Bool,
	} {
		if got := Declared(declared); got.OID != want || got.Rigor == Strict {
			t.Errorf("%q is %s with rigor %d", declared, got, got.Rigor)
		}
	}
}

func TestMomentReadsSQLitesForms(t *testing.T) {
	want := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	const julianDay = 2461101.0
	for _, stored := range []any{
		"2026-03-01 12:00:00", "2026-03-01T13:00+01:00", want.Unix(), julianDay,
	} {
		if got, ok := Of(Timestamp).Moment(stored); !ok || !got.Equal(want) {
			t.Errorf("%v is read as %v, %t", stored, got, ok)
		}
	}
}

func TestPrintedIntervalReadsBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := Span{
			Months: rapid.Int64Range(-1200, 1200).Draw(t, "months"),
			Days:   rapid.Int64Range(-1000, 1000).Draw(t, "days"),
			Micros: rapid.Int64Range(-9*Day, 9*Day).Draw(t, "micros"),
		}
		if got, err := ParseSpan(want.String()); err != nil || got != want {
			t.Fatalf("%s is read as %s, %v", want, got, err)
		}
	})
}

func TestPrintedArrayReadsBack(t *testing.T) {
	element := rapid.OneOf(rapid.Just[any](nil), rapid.Just[any]("null"),
		rapid.StringOfN(rapid.RuneFrom([]rune("aé {},\"\\\n")), 0, 4, -1).AsAny())
	rapid.Check(t, func(t *rapid.T) {
		texts, want := Of(Text).Array(), ArrayOf(rapid.SliceOfN(element, 0, 5).Draw(t, "array"))
		if got, err := texts.Parse(texts.Format(want)); err != nil || got != want {
			t.Fatalf("%v is printed as %s and read as %v, %v", want, texts.Format(want), got, err)
		}
	})
}
