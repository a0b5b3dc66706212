package database

import "testing"

func TestCallerIsAloneOnlyAfterAStreak(t *testing.T) {
	var c callers
	callsUntilAlone := func() int {
		for calls := 1; calls < 100; calls++ {
			alone := c.enter(1)
			c.leave()
			if alone {
				return calls
			}
		}
		return 0
	}

	for name, interrupt := range map[string]func() (alone bool){
		"a second caller": func() bool {
			c.enter(1)
			defer c.leave()
			return c.enter(1)
		},
		"a caller with two jobs": func() bool { return c.enter(2) },
	} {
		callsUntilAlone()
		alone := interrupt()
		c.leave()

		if got := callsUntilAlone(); alone || got != loneStreak+1 {
			t.Errorf("%s: alone = %t, and again after %d calls; want false and %d", name, alone, got, loneStreak+1)
		}
	}
}
