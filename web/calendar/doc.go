// Package calendar implements the web pages for calendars and tasks.
//
// Every page is a view (day, week, month, list or tasks) of a date, optionally with a panel that
// shows or edits one object. The server does the layout with CSS classes, so pages work without
// JavaScript; the script adds dragging and keyboard shortcuts, which post ordinary forms.
//
// An edit merges the submitted form with the form of the stored event ([collections.Merge]) and
// writes only the differences. Data that a device wrote and the form does not cover is therefore
// preserved. Other actions need the version that was shown. Package groupware handles rights, validation and invitations.
//
// A view places events by classes (calendar-grid.css), since no style may be inline, and shows a device's
// colour as the nearest token (colors.css). The texts calendar.words-… are the vocabulary for parsing a
// one-line event: words separated by spaces, in the order of the English ones, | between synonyms, and _
// within a phrase or for a missing word. quick.Words explains each list.
package calendar
