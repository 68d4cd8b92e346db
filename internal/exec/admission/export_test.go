package admission

// StepsFor lets tests see which checks run for a command.
var StepsFor = (*Checker).stepsFor
