//go:build !linux

package raft

import "os"

func syncData(file *os.File) error { return file.Sync() }
