//go:build !linux

package raft

import "net"

func limitUnsent(net.Conn) {}

func linkInfo(net.Conn) (link, bool) { return link{}, false }
