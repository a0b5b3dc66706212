package part

import (
	"context"

	"trivet/internal/base/crypt"
	"trivet/internal/feature/encryption"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/node/health"
)

// Rotate gives the running node a new master key.
var Rotate = control.Spec[encryption.NewKey, control.Nothing]{Name: "encryption.rotate"}

func (p part) rotate(ctx context.Context, in encryption.NewKey) (none control.Nothing, _ error) {
	return none, encryption.Adopt(ctx, string(p.Dir), in)
}

func sourceIn(s config.Settings) encryption.Source {
	return encryption.Source{File: s.EncryptionKeyFile, Command: s.EncryptionKeyCommand}
}

// savedSource returns the source that node.toml names.
func savedSource(dir datadir.Dir) encryption.Source {
	s := config.Default()
	_ = s.ReadFile(dir.SettingsFile()) // an unreadable file names none
	return sourceIn(s)
}

// keySource returns the source for the next start: that of this start, which a flag may have given,
// unless node.toml has got another since.
func (p part) keySource() encryption.Source {
	if saved := savedSource(p.Dir); saved != p.savedAtStart {
		return saved
	}
	return sourceIn(p.Settings)
}

func (p part) checkKeyFile(ctx context.Context) []health.Finding {
	if source := p.keySource(); source.Command == "" {
		return p.checkKey(ctx, source)
	}
	return nil
}

// checkKeyCommand is a slow check, because the command may call a key service.
func (p part) checkKeyCommand(ctx context.Context) []health.Finding {
	if source := p.keySource(); source.Command != "" {
		return p.checkKey(ctx, source)
	}
	return nil
}

// checkKey opens the data key as the next start would.
func (p part) checkKey(ctx context.Context, source encryption.Source) []health.Finding {
	if !crypt.On() {
		return nil
	}

	check := health.Say("master-key")
	switch tried, err := encryption.Check(ctx, string(p.Dir), source); {
	case err != nil:
		return []health.Finding{{Check: check, Status: health.Fail,
			Found: health.Say("master-key-lost", err), Advice: health.Say("master-key-advice")}}
	case tried:
		return []health.Finding{{Check: check, Status: health.OK, Found: health.Say("master-key-well")}}
	}
	return nil
}
