//go:build !linux

package sendmail

import (
	"errors"
	"net"
)

func socketOf(string) (*net.UnixAddr, uint32, error) { return nil, 0, errors.ErrUnsupported }

func peerOf(*net.UnixConn) (uint32, error) { return 0, errors.ErrUnsupported }
