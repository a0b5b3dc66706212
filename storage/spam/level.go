package spam

// From personalLevel on, the state knows implied lessons, signed senders and each account's share of the model.
const personalLevel = 6

// From filterLevel on, the state has models, lessons, policies and verdicts.
const filterLevel = 3

// From repeatedVerdictLevel on, reputation disregards a lesson that only repeats the filter's verdict.
const repeatedVerdictLevel = 12
