package cmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/base/crypt"
	"trivet/internal/feature/encryption"
	"trivet/internal/node/startup"
	"trivet/node/config"
	"trivet/node/datadir"
)

// AddKeyFlags gives the two settings of the master key to a command that does not take all settings.
func AddKeyFlags(cmd *cobra.Command) {
	for _, k := range new(config.Settings).Keys() {
		if k.Name == encryption.KeyFileSetting || k.Name == encryption.KeyCommandSetting {
			cmd.Flags().Var(k.Value, k.Name, k.Usage)
		}
	}
}

// flagSource returns the source that the command line names.
func flagSource(cmd *cobra.Command) encryption.Source {
	return encryption.Source{
		File:    cmd.Flags().Lookup(encryption.KeyFileSetting).Value.String(),
		Command: cmd.Flags().Lookup(encryption.KeyCommandSetting).Value.String(),
	}
}

func sourceIn(s config.Settings) encryption.Source {
	return encryption.Source{File: s.EncryptionKeyFile, Command: s.EncryptionKeyCommand}
}

// settingsOf returns a node's settings, with the master key of the command line if it has one.
func settingsOf(dir datadir.Dir, cmd *cobra.Command) (config.Settings, error) {
	if err := dir.CheckSetUp(); err != nil {
		return config.Settings{}, err
	}
	s, err := startup.Load(dir.SettingsFile())
	if source := flagSource(cmd); source != (encryption.Source{}) {
		s.EncryptionKeyFile, s.EncryptionKeyCommand = source.File, source.Command
	}
	return s, err
}

// OpenGiven loads the node's key if the command line names the master key. Otherwise the node's
// settings apply when it is opened.
func OpenGiven(c *cli.Invocation, cmd *cobra.Command) error {
	source := flagSource(cmd)
	if source == (encryption.Source{}) {
		return nil
	}
	if err := c.Dir.CheckSetUp(); err != nil {
		return err
	}
	return encryption.Open(cmd.Context(), string(c.Dir), source)
}

// OpenIfEncrypted loads the key for a command that keeps files in the directory of a running node.
func OpenIfEncrypted(c *cli.Invocation, cmd *cobra.Command) error {
	if !encryption.InEffect(string(c.Dir)) {
		return OpenGiven(c, cmd)
	}
	s, err := settingsOf(c.Dir, cmd)
	if err != nil {
		return err
	}
	return encryption.Open(cmd.Context(), string(c.Dir), sourceIn(s))
}

// Creating runs a command that creates a node. It reads the master key first, so that a bad one
// changes nothing.
func Creating(c *cli.Invocation, cmd *cobra.Command, create func() error) error {
	source := flagSource(cmd)
	if err := encryption.Prepare(cmd.Context(), string(c.Dir), source); err != nil {
		return err
	}
	err := create()
	if err == nil && crypt.On() {
		warnOfKey(c, source)
	}
	return err
}

// warnOfKey tells the operator what depends on a master key that has just come into use.
func warnOfKey(c *cli.Invocation, source encryption.Source) {
	fmt.Fprintf(c.Err, "warning: this node is encrypted. If its master key (%v) is lost, all data on this node "+
		"is lost; keep a copy of the key elsewhere\n", source)
	if lasting := source.Lasting(); lasting.File != "" && !lasting.Readable() {
		fmt.Fprintf(c.Err, "warning: the node cannot start until the owner of %s can read %s, or has the key as a "+
			"systemd credential\n", c.Dir, source.File)
	}
	if source.SharesDisk(string(c.Dir)) {
		fmt.Fprintf(c.Err, "warning: %s is on the same file system as the data, so a thief gets both\n", source.File)
	}
}
