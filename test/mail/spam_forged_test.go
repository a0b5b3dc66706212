package mail

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
)

// An export of 0.7.0 may block a colleague, and must still rebuild the server.
func TestLocalSenderIsBlockedOnlyAgainstForgers(t *testing.T) {
	t.Parallel()
	c, ann := newCorrector(t), "ann@"+domain
	c.Refuses("spam sender block "+domain+" "+ann, "--forged")
	c.Run("spam sender block " + domain + " " + ann + " --forged")

	var settings struct{ Text string }
	c.Must(json.Unmarshal(c.Command("", "settings", "export"), &settings))
	exported := filepath.Join(t.TempDir(), "settings.toml")
	c.Must(os.WriteFile(exported, []byte(settings.Text), 0o600))
	c.Run("spam sender remove " + domain + " " + ann)
	c.Run("spam sender list "+domain, "!"+ann)

	c.Run("settings apply " + exported)
	c.Run("spam sender list "+domain, ann)
}
