//go:build !linux

package kernel

import (
	"errors"
	"os"
)

func MountMemory(string, string) error      { return errors.ErrUnsupported }
func Detach(string) error                   { return errors.ErrUnsupported }
func Allocate(*os.File, int64, int64) error { return errors.ErrUnsupported }
func EnterNetwork(*os.File) error           { return errors.ErrUnsupported }
