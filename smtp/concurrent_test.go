package smtp

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

func TestPanicOfALookupReachesTheCaller(t *testing.T) {
	defer func() {
		if got := fmt.Sprint(recover()); !strings.Contains(got, "bad record") || !strings.Contains(got, "concurrent_test.go") {
			t.Errorf("recovered %s, want the task's panic with its stack", got)
		}
	}()
	runConcurrently(t.Context(), []lookupTask{func(context.Context) {}, func(context.Context) { panic("bad record") }})
}
