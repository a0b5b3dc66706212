package sqlfunc

var clock = map[string]Function{}
