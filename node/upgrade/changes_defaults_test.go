package upgrade

import (
	"os"
	"slices"
	"strings"
	"testing"

	"trivet/node/antispam"
	"trivet/node/datadir"
	"trivet/storage/storagetest"
)

func TestTrialNamesAbsentSettings(t *testing.T) {
	for _, test := range []struct {
		name, file string
		stored     map[string]string
		want       []string // the first word of each line
	}{
		{"a server of 0.0.1", `hostname = "mx.example.org"`, nil, []string{"heartbeat", "hold-junk", "require-scan", "reports.folder"}},
		{"other spam settings", `heartbeat = "250ms"`, map[string]string{antispam.SendersSetting: `{"rate":5}`, "reports.folder": "Reports"},
			[]string{"hold-junk", "require-scan"}},
		{"settings that are off", "", map[string]string{antispam.SendersSetting: `{"hold_junk":false,"require_scan":false}`},
			[]string{"heartbeat", "reports.folder"}},
		{"a server of 0.7.0", `heartbeat = "1s"`,
			map[string]string{antispam.SendersSetting: `{"hold_junk":true,"require_scan":true}`, "reports.folder": "Reports"}, nil},
	} {
		f, original := storagetest.NewFixture(t), datadir.Dir(t.TempDir())
		f.Must(os.WriteFile(original.SettingsFile(), []byte(test.file), 0o600))
		for name, value := range test.stored {
			f.Must(f.SetSetting(t.Context(), name, []byte(value)))
		}

		check := &trial{store: f.Store}
		f.Must(check.defaults(t.Context(), original))
		if !slices.EqualFunc(check.lines, test.want, func(line, name string) bool { return strings.HasPrefix(line, name+" is not set") }) {
			t.Errorf("%s: got %q, want lines for %q", test.name, check.lines, test.want)
		}
	}
}
