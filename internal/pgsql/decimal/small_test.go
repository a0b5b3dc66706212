package decimal

import "testing"

func FuzzSmallAgreesWithNumber(f *testing.F) {
	texts := []string{"0", "-0.00", "1.50", "-.5", "7.", "999999999999999999", "-99999999999999999.9",
		".000000000000000001", "4294967296", "9999999999999999999", "1.2.3", "-"}
	for _, a := range texts {
		for _, b := range texts {
			f.Add(a, b)
		}
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		x, smallX := ParseSmall(a)
		y, smallY := ParseSmall(b)
		if !smallX || !smallY {
			return
		}
		m, badM := Parse(a + "e0") // which is not read as a small number
		n, badN := Parse(b + "e0")
		if badM != nil || badN != nil {
			t.Fatal(badM, badN)
		}
		wants := []Number{m.Add(n), m.Sub(n), m.Mul(n)}
		for i, operation := range []func(Small) (Small, bool){x.Add, x.Sub, x.Mul} {
			if got, ok := operation(y); ok && string(got.Append(nil)) != wants[i].String() {
				t.Errorf("%s %c %s = %s, want %s", a, "+-*"[i], b, got.Append(nil), wants[i])
			}
		}
	})
}
