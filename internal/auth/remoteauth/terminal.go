package remoteauth

import (
	"context"
	"fmt"
	"io"
	"os"

	"trivet/internal/base/printable"
)

// ReadFile reads the credential file that a command names.
func ReadFile(path string) (Credentials, error) {
	file, err := os.ReadFile(path)
	if err != nil {
		return Credentials{}, err
	}
	return Parse(file)
}

// SignInAtTerminal has the user of a command log in, if the credentials need that.
func (c *Client) SignInAtTerminal(ctx context.Context, terminal io.Writer) error {
	if !c.NeedsUser() {
		return nil
	}

	return c.SignInOnDevice(ctx, func(url, code string) {
		fmt.Fprintln(terminal, printable.Escape("To log in, open "+url+" and enter the code "+code))
	})
}
