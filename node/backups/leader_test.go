package backups

import (
	"context"
	"strings"
	"testing"
)

func TestPanicFailsOnlyTheBackup(t *testing.T) {
	err := atLowPriority(t.Context(), func(context.Context) error { panic("bad input") })
	if err == nil || !strings.Contains(err.Error(), "bad input") {
		t.Errorf("error = %v, want the panic's text", err)
	}
}
