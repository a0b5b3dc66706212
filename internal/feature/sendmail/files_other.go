//go:build !linux

package sendmail

import (
	"errors"
	"io/fs"
	"os"
)

func ownerOf(fs.FileInfo) (uint32, uint64) { return 0, 0 }

func openUnlinked(string) (*os.File, error) { return nil, errors.ErrUnsupported }

func checkWritable(string) error { return errors.ErrUnsupported }

func freeBytes(string) (int64, error) { return 0, errors.ErrUnsupported }
