package sqlmail

import (
	"strings"
	"testing"

	"trivet/internal/feature/sqlmail/state"
)

// A pass without a service stands in for a defect.
func TestPanicFailsOnlyItsMessage(t *testing.T) {
	_, reading := new(pass).read(t.Context(), &state.Arrival{})
	preparing := new(sending).prepareRow(t.Context(), &state.Sent{}, row{})
	for _, err := range []error{reading, preparing, new(Service).sendWaiting(t.Context(), "")} {
		if err == nil || !strings.Contains(err.Error(), "internal error") {
			t.Errorf("got %v", err)
		}
	}
}
