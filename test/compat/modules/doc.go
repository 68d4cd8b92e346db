// Package modules tests what spans several modules: their announcements, and the budgets of memory and work that all
// their commands share. Each module's own tests lie in its folder.
package modules
