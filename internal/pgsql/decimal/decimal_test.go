package decimal

import (
	"math/big"
	"testing"
)

// The results of the operations are compared with PostgreSQL's in pgsql/testdata/postgresql.

// FuzzParse checks that printing keeps a number, and that its text sorts as its value does.
func FuzzParse(f *testing.F) {
	f.Add("1.50", "1.5")
	f.Add("-0.00", "+.1e-3")
	f.Add("-12e2", "-999.9")
	f.Add("nan", "-inf")
	f.Fuzz(func(t *testing.T, a, b string) {
		if Compare(a, b) != -Compare(b, a) {
			t.Errorf("the order of %q and %q depends on which comes first", a, b)
		}
		_, _ = ParseBinary([]byte(a))
		x, badX := Parse(a)
		y, badY := Parse(b)
		if badX != nil || badY != nil {
			return
		}
		if again, err := Parse(x.String()); err != nil || again.String() != x.String() {
			t.Errorf("%q is printed as %s, and that is read as %v, %v", a, x, again, err)
		}
		data, _ := x.AppendBinary(nil)
		if again, err := ParseBinary(data); err != nil || again.String() != x.String() {
			t.Errorf("%s is sent as %x, and that is read as %v, %v", x, data, again, err)
		}
		exactX, finiteX := new(big.Rat).SetString(x.String())
		exactY, finiteY := new(big.Rat).SetString(y.String())
		if got := Compare(x.String(), y.String()); finiteX && finiteY && got != exactX.Cmp(exactY) {
			t.Errorf("Compare(%s, %s) = %d", x, y, got)
		}
	})
}
