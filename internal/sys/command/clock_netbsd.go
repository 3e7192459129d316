package command

const clockMonotonic = 3 // golang.org/x/sys does not know it here
