package sqlfunc

var sequences = map[string]Function{}
