package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"trivet/auth"
	"trivet/format/textfile"
	"trivet/internal/auth/weak"
	"trivet/internal/base/durable"
	"trivet/node/config"
	"trivet/storage"
)

// PasswordFlag adds --password-stdin.
func PasswordFlag(cmd *cobra.Command) *bool {
	return cmd.Flags().Bool("password-stdin", false,
		"read the password from standard input; without it one is generated and printed once")
}

// ChoosePassword reads or generates a password and returns its verifier. made is the password if it
// was generated, so that the caller can print it.
func (c *Invocation) ChoosePassword(address string, fromStdin bool) (v storage.Verifier, made string, err error) {
	password, made, err := c.TakePassword(address, fromStdin)
	if err != nil {
		return v, "", err
	}
	if v, err = auth.NewVerifier(password); err != nil {
		err = config.Usagef("%w", err)
	}
	return v, made, err
}

// TakePassword reads an account's new password from standard input or generates one. It refuses a weak one.
// made is the password if it was generated, and empty otherwise.
func (c *Invocation) TakePassword(address string, fromStdin bool) (password, made string, err error) {
	if !fromStdin {
		made = auth.NewPassword()
		return made, made, nil
	}
	if password, err = ReadPassword(c.In); err != nil {
		return "", "", err
	}
	if err := weak.Check(password, address); err != nil && password != "" { // the verifier refuses an empty one
		return "", "", err
	}
	return password, "", nil
}

// ReadPassword reads a one-line password from in and strips the line ending.
func ReadPassword(in io.Reader) (string, error) {
	data, err := io.ReadAll(io.LimitReader(textfile.Unmarked(in), auth.MaxPasswordLength+3))
	if err == nil && len(data) < auth.MaxPasswordLength+3 { // the caller refuses a longer one
		data, err = textfile.DecodeSecret(data)
	}
	if err != nil {
		return "", fmt.Errorf("read the password from standard input: %w", err)
	}
	password := strings.TrimSuffix(strings.TrimSuffix(string(data), "\n"), "\r")
	if strings.ContainsAny(password, "\r\n") {
		return "", config.Usagef("standard input has more than one line; a password is one line")
	}
	return password, nil
}

// maxPasswordLine is the maximum length, in bytes, of a password for a remote server.
const maxPasswordLine = 1024

// ReadPasswordLine reads one line from standard input without consuming anything after it.
func (c *Invocation) ReadPasswordLine() (string, error) {
	var line []byte
	one := make([]byte, 1)
	for len(line) <= maxPasswordLine {
		n, err := c.In.Read(one)
		if n == 1 && one[0] == '\n' || n == 0 && errors.Is(err, io.EOF) && len(line) > 0 {
			text, err := textfile.DecodeSecret(line)
			if err != nil {
				return "", fmt.Errorf("read the password: %w", err)
			}
			return strings.TrimSuffix(string(text), "\r"), nil
		}
		if err != nil {
			return "", fmt.Errorf("read the password: %w", err)
		}
		line = append(line, one[:n]...)
		if len(line) == 2 && len(textfile.Unmark(line)) == 0 { // in UTF-16, lines end otherwise
			c.In, line = textfile.Unmarked(io.MultiReader(bytes.NewReader(line), c.In)), nil
		}
	}
	return "", config.Usagef("the password is longer than %d bytes", maxPasswordLine)
}

// WriteSecret durably creates a file that only its owner can read. It never replaces a file.
func WriteSecret(path string, secret []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(secret)
	if err = errors.Join(err, file.Sync(), file.Close(), durable.Sync(filepath.Dir(path))); err != nil {
		// A failed write may leave a readable file that is not durable.
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
