// On a phone, the last columns of a wide table are off the screen. This script marks such tables, and labels their
// cells, so that tables.css can show each row as a block.
document.addEventListener("DOMContentLoaded", () => {
  for (const table of document.querySelectorAll(".table-wrapper > table")) {
    const labels = [...table.querySelectorAll("th")].map((heading) => heading.textContent.trim());
    for (const cell of table.querySelectorAll("td")) {
      if (labels[cell.cellIndex]) cell.dataset.label = labels[cell.cellIndex];
    }
  }
  markWideTables();
  window.addEventListener("resize", markWideTables);
});

function markWideTables() {
  for (const wrapper of document.querySelectorAll(".table-wrapper:not(.wide)")) {
    if (wrapper.scrollWidth > wrapper.clientWidth) wrapper.classList.add("wide");
  }
}
