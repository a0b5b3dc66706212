package apps

import "testing"

func TestCloudflareCountsWeekdaysFromSunday(t *testing.T) {
	for text, want := range map[string]string{"1 2 3 4 1,7": "1 2 3 4 SUN,SAT",
		"0 7 * * 2-6/2": "0 7 * * MON-FRI/2", "0 7 * * mon": "0 7 * * mon"} {
		if got := fromCloudflare(text); got != want {
			t.Errorf("%s: %s", text, got)
		}
	}
}
