package sqlfunc

var settings = map[string]Function{}
