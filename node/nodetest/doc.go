// Package nodetest provides fixtures for testing the parts of a node: an in-process replica, DNS
// servers and SQLite files. Only tests import it.
package nodetest
