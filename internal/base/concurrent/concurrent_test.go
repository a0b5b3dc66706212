package concurrent

import (
	"fmt"
	"strings"
	"testing"
)

func TestPanicReachesTheCaller(t *testing.T) {
	defer func() {
		if got := fmt.Sprint(recover()); !strings.Contains(got, "bad record") || !strings.Contains(got, "concurrent_test.go") {
			t.Errorf("recovered %s, want the task's panic with its stack", got)
		}
	}()
	Each([]func(){func() {}, func() { panic("bad record") }}, func(task func()) { task() })
}
