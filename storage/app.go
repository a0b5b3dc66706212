package storage

import "trivet/storage/app"

// Types re-exported from package [app], where they are documented.
type (
	AppEnvironment = app.Environment
	AppSettings    = app.Settings
	AppChange      = app.Change
	AppCursor      = app.Cursor
)
