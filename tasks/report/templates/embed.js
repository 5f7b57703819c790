// Draws a Vega-Lite chart without a network or `eval`. Tooltips are plain text.
"use strict";
function embedChart(figure, spec, config) {
  const tip = document.getElementById("tip");
  function showTip(_handler, event, _item, lines) {
    tip.hidden = !lines;
    if (!lines) return;
    tip.textContent = Object.entries(lines).map(([name, value]) => `${name}: ${value}`).join("\n");
    tip.style.left = `${Math.min(event.clientX + 12, innerWidth - tip.offsetWidth - 20)}px`;
    tip.style.top = `${event.clientY + 12}px`;
  }
  return vegaEmbed(figure, spec, {
    config: { ...config, background: null },
    mode: "vega-lite", renderer: "svg", tooltip: showTip,
    actions: false, defaultStyle: false, ast: true,
  });
}

// The page of a single chart.
if (document.getElementById("chart")) {
  const { spec, config } = JSON.parse(document.getElementById("chart").textContent);
  embedChart(document.getElementById("view"), spec, config);
}
