package admission

// StepsFor lets tests see how much work a command causes.
var StepsFor = (*Checker).stepsFor
