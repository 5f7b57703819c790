"""The values of points: where they come from, and how points are told apart by them.

`designs` samples the values of factors, and `draws` those of uncertain inputs. `derived` puts values
into settings, together with the `formulas` that depend on them. `factor_values` has the swept keys
and the other settings that vary (`point_values`), `slices` selects points by them, and `namesakes`
resolves names with two meanings.
`coordinates` keeps the name and the swept values from which a label was made.
"""
