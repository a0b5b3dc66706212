package main

import (
	"fmt"
	"io"
	"time"

	"trivet/node/control"
	"trivet/node/manage"
	"trivet/storage"
)

type tokenOwner struct {
	Address string `json:"address" cli:"verbatim"`
}

type newToken struct {
	tokenOwner
	Name  string        `json:"name" default:"program" help:"name of the token"`
	Valid time.Duration `json:"valid" help:"how long it is valid; 0: no expiry"`
}

func printNewToken(w io.Writer, made manage.TokenMade) {
	fmt.Fprintf(w, "token (shown only now): %s\n", made.Token)
}

func printTokens(w io.Writer, tokens []storage.Token) {
	for _, t := range tokens {
		expires := "indefinitely"
		if t.Expires != nil {
			expires = "until " + t.Expires.Format(time.DateTime)
		}
		fmt.Fprintf(w, "%s\tmade %s\tgood %s\n", t.Name, t.Created.Format(time.DateTime),
			expires)
	}
}

type tokenName struct {
	tokenOwner
	Name string `json:"name"`
}

func printRevokedToken(w io.Writer, out control.Removed) {
	fmt.Fprintf(w, "token %s is revoked\n", out.Removed)
}
