package upgrade

import (
	"bytes"
	"fmt"
	"os"
	"trivet/format/textfile"
	"trivet/node/config"
	"trivet/node/datadir"
)

// ownCertificate names the files of tls-cert and tls-key that only 0.7.0 could read.
func (t *trial) ownCertificate(original datadir.Dir) {
	s := config.Default()
	if s.ReadFile(original.SettingsFile()) != nil { // other checks report that error
		return
	}

	for _, path := range []config.Text{s.TLSCert, s.TLSKey} {
		file, _ := os.ReadFile(string(path)) // the node may have more rights than this command
		if bytes.IndexByte(textfile.Unmark(file), 0) >= 0 {
			t.lines = append(t.lines, fmt.Sprintf("%s is UTF-16 without a byte order mark, so the node would not start; save it as UTF-8", path))
		}
	}
}
