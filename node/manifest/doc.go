// Package manifest represents the replicated settings as one TOML document, for 'trivet settings'.
// It exports the document from the store, and applies one by turning the differences into the
// operations that commands use.
//
// A new setting first needs an operation that stores it, for example with Replica.SaveSetting. Then
// add a field to settingsText, read it in settingsNow, and add the operation as a step in
// stepsBetween. A key that the text omits must keep its value. server.go has two examples.
package manifest
