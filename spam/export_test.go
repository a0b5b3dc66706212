package spam

var ExtractShared = extract
