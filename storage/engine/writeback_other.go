//go:build !linux

package engine

import "os"

func writeRange(*os.File, int64, int64) error { return nil }
