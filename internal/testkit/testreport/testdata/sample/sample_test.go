// Package sample has a test of each outcome, as input for testreport.
package sample

import (
	"fmt"
	"os"
	"testing"

	"trivet/internal/testkit/need"
)

func TestPass(t *testing.T) { t.Log("chatter") }

func TestFail(t *testing.T) { t.Error("the cause") }

func TestRace(t *testing.T) { fmt.Println("WARNING: DATA RACE") }

func TestExit(t *testing.T) {
	t.Log("last words")
	os.Exit(2)
}

func TestSkip(t *testing.T) {
	t.Log("chatter")
	need.Program(t, "no-such-program")
}

func TestSkipPart(t *testing.T) { t.Run("part", func(t *testing.T) { t.SkipNow() }) }
