//go:build !linux

package datadir

func birthTime(string) string { return "" }
