package backups

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
)

func TestPanicFailsOnlyTheBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		err := new(Scheduler).whileLeading(t.Context(), func(context.Context) error { panic("bad input") })
		if err == nil || !strings.Contains(err.Error(), "bad input") {
			t.Errorf("got %v", err)
		}
	})
}
